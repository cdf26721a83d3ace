# Today's daemon opens what hosts have stored, in each format; see hosts.py.

run() {			# script arguments...
	script=$1
	shift
	BUILD=$WEAVED_BUILDDIR "$WEAVED_SRCDIR/regress/setup/run.sh" "../stored/$script" "$@" ||
	    atf_fail "see the output"
}

hosts_of_format_1_open_whole_body() {
	run hosts.py 1
}
hosts_of_format_2_open_whole_body() {
	run hosts.py 2
}
hosts_of_format_3_open_whole_body() {
	run hosts.py 3
}
hosts_of_format_4_open_whole_body() {
	run hosts.py 4
}
hosts_of_format_5_open_whole_body() {
	run hosts.py 5
}
hosts_of_format_6_open_whole_body() {
	run hosts.py 6
}
hosts_of_format_7_open_whole_body() {
	run hosts.py 7
}
hosts_of_format_8_open_whole_body() {
	run hosts.py 8
}
hosts_of_format_9_open_whole_body() {
	run hosts.py 9
}
hosts_of_format_10_open_whole_body() {
	run hosts.py 10
}
hosts_of_format_11_open_whole_body() {
	run hosts.py 11
}
hosts_of_format_12_open_whole_body() {
	run hosts.py 12
}

hosts_of_today_open_whole_body() {
	run record.py today
	run hosts.py 999 today
}
