/* Notices "helm uninstall", and ends the encryption scope; see the C file. */
#ifndef KUBE_UNINSTALL_H
#define KUBE_UNINSTALL_H

/* reconcile() is called after each change. */
void uninstall_watch(void (*reconcile)(void));

#endif
