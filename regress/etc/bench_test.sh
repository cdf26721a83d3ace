# Tests how "make bench" writes its figures into the documentation. Nothing is
# measured: bench_raw.txt has sample values.

prepare() {
	cp "$WEAVED_SRCDIR/regress/etc/bench_raw.txt" raw
	cp "$WEAVED_SRCDIR/docs/reference/performance.md" "$WEAVED_SRCDIR/README.md" \
	    "$WEAVED_SRCDIR/docs/internals/benchmarks.md" .
	cat performance.md benchmarks.md README.md >before
	page=$WEAVED_SRCDIR/regress/bench/page.sh
}

write() {		# raw
	atf_check "$page" "$1" performance.md benchmarks.md README.md
	cat performance.md benchmarks.md README.md >after
}

refused() {		# raw message
	cat performance.md benchmarks.md README.md >before
	atf_check -s exit:1 -e match:"$2" "$page" "$1" performance.md benchmarks.md README.md
	atf_check -o file:before cat performance.md benchmarks.md README.md
}

figures() {		# template expected
	echo "$1" >in
	atf_check -o inline:"$2\n" \
	    awk -f "$WEAVED_SRCDIR/regress/bench/figures.awk" raw in
}

prose() {		# file
	sed '/^<!-- bench: /,/^<!-- end -->$/d' "$1"
}

no_old_figure_survives_head() {
	atf_set descr "no old figure survives, and the prose stays"
}
no_old_figure_survives_body() {
	prepare
	sed -i '/^<!-- bench: /a STALE' performance.md benchmarks.md README.md
	write raw
	prose before >expected
	prose after >got
	atf_check cmp expected got
	sed -n '/^<!-- bench: /,/^<!-- end/p' after >blocks
	atf_check -s exit:1 grep -E 'STALE|[{}@]|^\?|^![a-z]' blocks

	# With other values, each line that has a figure changes.
	mv after first
	awk '!($1 in factor) { factor[$1] = 1000 * (1 + ++n % 3) + n }
	    $1 != "machine" { $3 = ($3 + 9) * factor[$1] } 1' raw >other
	write other
	grep -Fxf first after |
	    sed -n '/^<!-- bench: \(machine\|conditions\)/,/^<!-- end/d; s/1.11.0//; s/0.0.20250522//
		/^<!-- bench: /,/^<!-- end/p' >same
	atf_check -s exit:1 grep -E '.\| [0-9]+ (\||\(|/|ms|µs)|[0-9]\.[0-9]' same
}

prose_has_no_measured_figure_head() {
	atf_set descr "the text around the blocks has no measured figure"
}
prose_has_no_measured_figure_body() {
	prepare
	# Fenced text is an example of output. Other commands have blocks, too.
	# The rate of a link is not measured.
	prose before | sed '/^`\{3\}/,//d; /^<!-- measured: /,/^<!-- end -->$/d
	    s,10 Gbit/s,,' >text
	atf_check -s exit:1 grep -E \
	    '[0-9] (µs|ns|[GM]bit|times)|[0-9]\.[0-9]+ (s|ms|%|Mi?B)|EPYC|Xeon' text
}

missing_value_leaves_pages_alone_head() {
	atf_set descr "without a value that the pages show, they stay as they are"
}
missing_value_leaves_pages_alone_body() {
	prepare
	write raw
	for key in 'machine processor' 'machine busy' 'weaved tcp8' \
	    'vxlan tcp8' 'tinc tcp1' 'weave rest_p50' 'punched tcp1' \
	    'names-10 lookup' 'vxlan kilobyte' 'secretbox decrypt74' \
	    'cluster kube_kib' 'guard-500 packet' 'mesh-100 heal' \
	    'workers-4 both' 'slow-1 slow' 'flows-off stream' \
	    'flows-on try_ms' 'machine wireguard' 'weaved-guard ten_engine'; do
		grep -v "^$key " raw >less
		refused less "no value for $key"
	done
	for value in '' null nan 600.1! '1 2'; do
		sed "s/^\(weaved tcp1\) .*/\1 $value/" raw >bad
		refused bad 'no number: weaved tcp1'
	done
	: >empty
	refused empty 'no value'
}

optional_peers_appear_only_if_measured_head() {
	atf_set descr "optional peers have their lines only if measured"
}
optional_peers_appear_only_if_measured_body() {
	prepare
	write raw
	atf_check -o inline:'1\n' grep -c '^| Weave Net 2.8.1, enc' after
	grep -v '^weave ' raw >less
	write less
	atf_check -s exit:1 grep 'Weave Net 2.8.1, enc' after
}

readme_names_the_fastest_peer_body() {
	headline='/^<!-- bench: headline/,/^<!-- end/p'
	prepare
	write raw
	atf_check -o match:'as fast as Nebula ' -o not-match:wireguard-go sed -n "$headline" README.md
	sed 's/^nebula-nat ten .*/nebula-nat ten 100/' raw >other
	write other
	atf_check -o match:'as fast as wireguard-go ' -o not-match:Nebula sed -n "$headline" README.md
}

broken_block_marker_is_an_error_head() {
	atf_set descr "a block that is lost, unknown or without end is an error"
}
broken_block_marker_is_an_error_body() {
	prepare
	cp performance.md good
	sed '/^<!-- bench: memory/d' good >performance.md
	refused raw 'no page has the block memory'
	sed 's/^<!-- bench: memory/&s/' good >performance.md
	refused raw 'block memorys is unknown'
	sed '0,/^<!-- end/{//d}' good >performance.md
	refused raw 'block machine has no end'
}

unusual_run_does_not_reach_pages_head() {
	atf_set descr "a run with other settings does not reach the pages"
	atf_set require.user root
}
unusual_run_does_not_reach_pages_body() {
	prepare
	mkdir -p tree/regress tree/docs/reference tree/docs/internals build
	cp -r "$WEAVED_SRCDIR/regress/bench" tree/regress
	ln -s "$WEAVED_BUILDDIR/weaved" build
	# Its one part has all the values.
	sed -i "s|^failed=\$|&; parts=all; part_all() { cat '$PWD/raw'; }|" \
	    tree/regress/bench/bench.sh
	cp performance.md tree/docs/reference
	cp benchmarks.md tree/docs/internals
	cp README.md tree
	for variable in BENCH_WEAVED=-v BENCH_UNDERLAY=wire BENCH_PEERS=weaved \
	    SANITIZE=address CFLAGS=-O0; do
		atf_check -o match:"stay as they are, because of $variable" \
		    -e ignore env -i PATH="$PATH" "$variable" \
		    tree/regress/bench/bench.sh build
		atf_check -o file:before cat tree/docs/*/performance.md \
		    tree/docs/*/benchmarks.md tree/README.md
		refused build/bench/raw.txt 'do not describe such a run'
	done
	atf_check -o match:'have the new figures' -e ignore \
	    env -i PATH="$PATH" tree/regress/bench/bench.sh build
	atf_check -s exit:1 cmp -s README.md tree/README.md
	atf_check -o match:'width="168" .*#6fa3d6' -o match:'>56 % \(56–56\)<' \
	    cat tree/docs/reference/cost.svg
}

medians_and_ratios_are_right_head() {
	atf_set descr "medians and ratios"
}
medians_and_ratios_are_right_body() {
	{
		printf 'a x %s\n' 100 9 20
		printf 'b x %s\n' 50 1 4
		printf 'c x %s\n' 1 2 30 8
		echo 'z x 0'
	} >raw
	figures '{a x} {c x} {a x 1000} {#c x} {a x 8/} {a:z x}' '20 5 0.02 4 0.4 -'
	figures '{~a x 6.2} {~a x 0.165} {~a x 2.005} {a x 6.2}' '3.2 120 10 3.23'
	figures '{a:b x} {%b:a x} {~=a:b x}' '5.00 (3.50–7.00) 20 % (16–35) 5.0'
}

difference_within_noise_is_shown_as_such_body() {
	printf 'a x %s\n' 100 100 100 100 100 >raw
	printf 'b x %s\n' 80 90 115 120 150 >>raw
	figures '{b:a x} {%b:a x}' '≈ 1 (0.90–1.20) ≈ 100 % (90–120)'
}

outlier_leaves_quartiles_narrow_body() {
	program=$WEAVED_SRCDIR/regress/bench/figures.awk
	printf 'a x %s\n' 100 100 100 100 100 >raw
	printf 'b x %s\n' 10 48 50 52 90 >>raw
	atf_check awk -v narrow=1 -f "$program" raw
	printf 'c x %s\n' 40 47 50 53 60 >>raw
	atf_check -s exit:1 awk -v narrow=1 -f "$program" raw
}
