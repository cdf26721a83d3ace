# Reads cause_table.h, and prints for each row its value of enum cause and the
# number of "%s" in it, against which the compiler checks each use (cause.h).

/^[A-Z]+\([0-9]+, / {
	split($0, word, /[(,] */)
	name = "CAUSE_" word[3]
	details = 0
	print name " = " word[2] ","
}

name != "" {
	details += gsub(/%s/, "")
}

name != "" && /\)$/ {
	print "#define " name "_DETAILS " details
	name = ""
}
