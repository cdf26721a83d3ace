# Functions for the files of read_report in logged.sh. $seconds is the age at which
# a report is stale. Include "answers" before this file.

def logged_age: now - (.Time | fromdateiso8601? // 0) | floor;
# Takes a node with "files". A container that has ended still has its log.
def logged_answer(fields): .files as $files | del(.files) | ($files.logged[0] | objects // null) as $line |
	. + if $files.unreachable then {unreachable: true, error: ($files | last_error)}
	elif .up and .running | not then {}
	elif $line == null then {no_report: "no report of the last \($seconds / 60) minutes"}
	elif $line | logged_age | fabs > $seconds then
		{no_report: "only a report dated \($line.Time), which is stale or has a wrong clock's time"}
	else ($line | fields + {report_age: ([logged_age, 0] | max)}) end;
