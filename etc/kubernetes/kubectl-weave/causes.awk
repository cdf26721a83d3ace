# Reads common/cause_table.h, and prints two functions of jq:
#
#   sentences        for each row PLUGIN(), by its number: [what is wrong, advice]
#   password_causes  the numbers of the rows ROW() with the topic PASSWORD

/^[A-Z]+\([0-9]+, / {
	row = ""
	split($0, word, /[(,] */)
}

{ row = row $0 }

word[1] == "ROW" && word[5] == "PASSWORD" {
	passwords = passwords (passwords == "" ? "" : ", ") word[2]
	word[1] = ""
}

word[1] == "PLUGIN" && /\)$/ {
	gsub(/" +"/, "", row)
	sub(/^[^"]*/, "", row)
	sub(/\)$/, "", row)
	sentences = sentences (sentences == "" ? "" : ",\n") "\"" word[2] "\": [" row "]"
	word[1] = ""
}

END {
	print "def sentences: {\n" sentences "};"
	print "def password_causes: [" passwords "];"
}
