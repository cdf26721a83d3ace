# Turns NAME_test.sh into a program for ATF's shell. Each function NAME_body is
# a case; NAME_head and NAME_cleanup are optional.
{ text = text $0 "\n" }
sub(/_body\(\).*/, "") && /^[a-z0-9_]+$/ { cases[count++] = $0 }
sub(/_cleanup\(\).*/, "") { cleanup[$0] = " cleanup" }
END {
	print "#!" shell
	for (i = 0; i < count; i++)
		printf "atf_test_case %s%s; ", cases[i], cleanup[cases[i]]
	print "\n" text "atf_init_test_cases() {"
	for (i = 0; i < count; i++)
		print "\tatf_add_test_case " cases[i]
	print "}"
}
