/*
 * Answers what the control process asks while a pod or container is attached,
 * and warns for a while if an attachment has failed.
 */
#ifndef NETCFG_ATTACHMENTS_H
#define NETCFG_ATTACHMENTS_H

struct attachments_ops {
	/* Returns the bridge's name, or NULL while it is not set up. */
	const char *(*bridge)(void);
	void (*warning_changed)(void);
};

/* Takes a pipe to the control process, in place of the previous one. */
void attachments_connect(int fd, const struct attachments_ops *ops);
void attachments_expire_warning(void);

#endif
