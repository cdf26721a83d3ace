/*
 * Makes the kernel look older to the programs that are linked with this file;
 * compatibility.md has the differences. The version is the domain name of
 * the UTS namespace, because the daemon's children inherit no environment. A
 * suffix such as "-nofib" takes a part of the kernel away; see lacking_part().
 * Tests that run netcfg's code themselves have this file, too; without a
 * version, they see the real one.
 *
 * Most requests are changed into ones that no kernel knows, so the real kernel
 * refuses or ignores them as the old one does.
 */
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/utsname.h>

#include <ctype.h>
#include <dlfcn.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include "common/files/landlock.h"

#include <linux/bpf.h>
#include <linux/if_tun.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/rtnetlink.h>

/* What older headers lack. */
#define TABLE_OWNER 2
#define TABLE_PERSIST 4
#define TUN_USO 0x60
#define RTO_MAX_MS 44
#define CREATE_RULESET 444
#define TUNNEL_KEY_SIZE 44 /* since Linux 6.0 */

#define UNKNOWN_FAMILY 4

#define REAL(name) ((__typeof__(&(name)))dlsym(RTLD_NEXT, #name))

static struct utsname kernel;

__attribute__((constructor)) static void
read_version(void)
{
	REAL(uname)(&kernel);
	if (isdigit((unsigned char)kernel.domainname[0]))
		memcpy(
		    kernel.release, kernel.domainname, sizeof(kernel.release));
}

static bool
before(const char *version)
{
	return strverscmp(kernel.release, version) < 0;
}

static int
fail(int error)
{
	errno = error;
	return -1;
}

int
uname(struct utsname *name)
{
	*name = kernel;
	return 0;
}

static void
age_attribute(uint16_t message, struct rtattr *attr)
{
	const int type = attr->rta_type & NLA_TYPE_MASK;
	const uint32_t unknown = (before("6.9") ? TABLE_PERSIST : 0) |
	    (before("5.13") ? TABLE_OWNER : 0);
	const bool deletes = NFNL_MSG_TYPE(message) == IPCTNL_MSG_CT_DELETE;
	uint32_t *flags = RTA_DATA(attr);

	if (message == (NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_NEWTABLE) &&
	    type == NFTA_TABLE_FLAGS && (ntohl(*flags) & unknown) != 0)
		*flags = UINT32_MAX;
	if (NFNL_SUBSYS_ID(message) == NFNL_SUBSYS_CTNETLINK &&
	    type == CTA_FILTER && before(deletes ? "6.12" : "5.8"))
		attr->rta_type = CTA_UNSPEC;
}

static bool
lacks(const char *suffix)
{
	return strstr(kernel.release, suffix) != NULL;
}

/* Gives the expression or the classifier an unknown name. */
static void
misspell(struct nlmsghdr *hdr, const char *name)
{
	char *found;

	while ((found = memmem(hdr, hdr->nlmsg_len, name, strlen(name) + 1)) !=
	    NULL)
		found[0] = 'z';
}

static void
lacking_part(struct nlmsghdr *hdr)
{
	struct nfgenmsg *head = NLMSG_DATA(hdr);

	if (hdr->nlmsg_type == RTM_NEWTFILTER && lacks("-nou32"))
		misspell(hdr, "u32");
	if (NFNL_SUBSYS_ID(hdr->nlmsg_type) != NFNL_SUBSYS_NFTABLES)
		return;
	if (lacks("-nofib"))
		misspell(hdr, "fib");
	if ((head->nfgen_family == NFPROTO_BRIDGE && lacks("-nobridge")) ||
	    (head->nfgen_family == NFPROTO_NETDEV && lacks("-nonetdev")))
		head->nfgen_family = UNKNOWN_FAMILY;
}

static void
age_message(struct nlmsghdr *hdr)
{
	struct nfgenmsg *head = NLMSG_DATA(hdr);
	struct rtattr *attr = (void *)(head + 1);
	int left = (int)NLMSG_PAYLOAD(hdr, sizeof(*head));

	lacking_part(hdr);
	if (hdr->nlmsg_type == RTM_GETMULTICAST &&
	    head->nfgen_family == AF_INET && before("6.14"))
		hdr->nlmsg_type = UINT16_MAX;
	else if (NFNL_SUBSYS_ID(hdr->nlmsg_type) != NFNL_SUBSYS_NONE)
		for (; RTA_OK(attr, left); attr = RTA_NEXT(attr, left))
			age_attribute(hdr->nlmsg_type, attr);
}

static void
age_messages(const void *data, size_t len)
{
	struct nlmsghdr *hdr = (void *)(uintptr_t)data;

	for (ssize_t left = (ssize_t)len; NLMSG_OK(hdr, left);
	    hdr = NLMSG_NEXT(hdr, left))
		age_message(hdr);
}

static bool
is_netlink(const struct sockaddr *to)
{
	return to != NULL && to->sa_family == AF_NETLINK;
}

/* The sandbox forbids asking for the socket's family, so look for a batch. */
ssize_t
send(int fd, const void *data, size_t len, int flags)
{
	const struct nlmsghdr batch = {
	    NLMSG_SPACE(sizeof(struct nfgenmsg)), NFNL_MSG_BATCH_BEGIN};

	if (len > sizeof(batch) &&
	    memcmp(data, &batch, offsetof(struct nlmsghdr, nlmsg_flags)) == 0)
		age_messages(data, len);
	return REAL(send)(fd, data, len, flags);
}

ssize_t
sendto(int fd, const void *data, size_t len, int flags, __CONST_SOCKADDR_ARG to,
    socklen_t size)
{
	if (is_netlink(to.__sockaddr__))
		age_messages(data, len);
	return REAL(sendto)(fd, data, len, flags, to, size);
}

ssize_t
sendmsg(int fd, const struct msghdr *message, int flags)
{
	if (is_netlink(message->msg_name))
		age_messages(
		    message->msg_iov->iov_base, message->msg_iov->iov_len);
	return REAL(sendmsg)(fd, message, flags);
}

int
setsockopt(int fd, int level, int name, const void *value, socklen_t len)
{
	if (level == IPPROTO_TCP && name == RTO_MAX_MS && before("6.15"))
		return fail(ENOPROTOOPT);
	return REAL(setsockopt)(fd, level, name, value, len);
}

int
ioctl(int fd, unsigned long request, ...)
{
	unsigned long arg;
	va_list ap;

	va_start(ap, request);
	arg = va_arg(ap, unsigned long);
	va_end(ap);
	if (request == TUNSETOFFLOAD && (arg & TUN_USO) != 0 && before("6.2"))
		return fail(EINVAL);
	return REAL(ioctl)(fd, request, arg);
}

int
statx(int dir, const char *path, int flags, unsigned mask, struct statx *st)
{
	const int result = REAL(statx)(dir, path, flags, mask, st);

	if (result == 0 && before("5.8"))
		st->stx_attributes &= ~(uint64_t)STATX_ATTR_MOUNT_ROOT;
	return result;
}

/* Without "denied", the caller asks for the version of Landlock's ABI. */
static long
create_ruleset(const struct landlock_access *denied)
{
	const int abi = !before("5.13") + !before("5.19") + !before("6.2") +
	    !before("6.7") + !before("6.10") + !before("6.12");
	const int file_bits = 13 + (abi >= 2) + (abi >= 3) + (abi >= 5);

	if (abi == 0 || REAL(syscall)(CREATE_RULESET, NULL, 0, 1) < abi)
		return fail(ENOSYS);
	if (denied == NULL)
		return abi;
	if (denied->files >> file_bits != 0)
		return fail(EINVAL);
	if ((denied->network != 0 && abi < 4) ||
	    (denied->outside != 0 && abi < 6))
		return fail(E2BIG);
	return REAL(syscall)(CREATE_RULESET, denied, sizeof(*denied), 0);
}

/* Gives bpf_skb_set_tunnel_key() an invalid size in place of the new one. */
static void
age_program(const union bpf_attr *program)
{
	struct bpf_insn *code = (void *)(uintptr_t)program->insns, *size = NULL;

	for (struct bpf_insn *it = code; it < code + program->insn_cnt; it++)
		if (it->dst_reg == BPF_REG_3)
			size = it;
		else if (it->code == (BPF_JMP | BPF_CALL) &&
		    it->imm == BPF_FUNC_skb_set_tunnel_key && size != NULL &&
		    size->imm == TUNNEL_KEY_SIZE)
			size->imm--;
}

/* Linux 5.8 brings CAP_BPF. Until 5.11, tables count as locked memory. */
static bool
refuses_bpf(void)
{
	struct rlimit locked;

	return before("5.8") ||
	    (before("5.11") && getrlimit(RLIMIT_MEMLOCK, &locked) == 0 &&
		locked.rlim_cur < 1 << 20);
}

/* Like the C library, this reads six arguments, however many there are. */
__attribute__((no_sanitize("address"))) long
syscall(long number, ...)
{
	void *args[6];
	va_list ap;

	va_start(ap, number);
	for (size_t i = 0; i < 6; i++)
		args[i] = va_arg(ap, void *);
	va_end(ap);
	if (number == CREATE_RULESET)
		return create_ruleset(args[0]);
	if (number == SYS_bpf && refuses_bpf())
		return fail(EPERM);
	if (number == SYS_bpf && (int)(intptr_t)args[0] == BPF_PROG_LOAD &&
	    before("6.0"))
		age_program(args[1]);
	return REAL(syscall)(
	    number, args[0], args[1], args[2], args[3], args[4], args[5]);
}
