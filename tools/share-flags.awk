# Reads the help of all commands of one program, and prints each flag that several of them have only once, at the end.
# If a flag has several descriptions, only the most frequent one is shared.
/^ +-h, --help[[ ]/ || /^Use ".*" for / { next }
{ lines[++count] = $0 }
/^$/ || /^```/ { inFlags = 0 }
inFlags && /^  (-.,|   ) --/ {
	name = $1 ~ /,$/ ? $2 : $1
	sub(/\[.*/, "", name)
	names[count] = name
	$1 = $1
	texts[count] = $0
	if (++uses[$0] > 1 && uses[$0] > uses[shared[name]]) shared[name] = $0
}
/Flags:$/ { inFlags = 1 }
END {
	for (i = 1; i <= count; i++) {
		line = lines[i]
		if (i in names && shared[names[i]] == texts[i]) {
			list = list " `" names[i] "`"
			if (!listed[names[i]]++) {
				sub(/^ +/, "", line)
				sub(/  +/, "\n    ", line)
				section = section line "\n"
			}
		} else if (line == "") {
			waiting = "\n"
		} else if (line ~ /Flags:$/) {
			waiting = waiting line "\n" # printed only if a flag remains
		} else {
			print (line == "```" ? "" : waiting) line
			waiting = ""
			if (line == "```" && list != "") {
				anchor = program
				gsub(/ /, "-", anchor)
				printf "\n[Shared flags](#shared-flags-of-%s):%s\n", anchor, list
				list = ""
			}
		}
	}
	if (section != "") printf "\n## Shared flags of %s\n\n```text\n%s```\n", program, section
}
