#!/bin/sh
# Says what is left to do after "make install".
#
#   installed.sh DESTDIR UNITDIR SBINDIR BINDIR
set -eu

root=$1 units=$2 sbin=$3 bin=$4

if [ -n "$root" ]; then
	echo "Copy the files of $root to the host, and run there as root:"
else
	echo "To start weaved, run:"
fi
if [ -n "$root" ] || ! getent group _weaved >/dev/null; then
	for account in _weaved _weavednet; do
		echo "    useradd -r -U -M -d /nonexistent" \
		    "-s /usr/sbin/nologin $account"
	done
fi
case $units in
/etc/systemd/system | /lib/systemd/system | /usr/lib/systemd/system | \
    /usr/local/lib/systemd/system) ;;
*) echo "    cp $units/weaved*.service /etc/systemd/system" ;;
esac
echo "    systemctl daemon-reload"
echo "Then run \"weavectl init\" on the first host, and \"weavectl join\" on the others."
echo "Or write a password to /etc/weaved/password (mode 0600), and run:"
echo "    systemctl enable --now weaved"
for directory in "$sbin" "$bin"; do
	case $directory in
	/home/* | /root/* | /tmp/* | /var/tmp/*)
		echo "But the unit hides $directory from the daemon;" \
		    "install with another PREFIX, such as /opt/weaved."
		break
		;;
	esac
done
