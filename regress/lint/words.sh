#!/bin/sh
# Refuses the words of regress/lint/retired-words in the names of C files and in
# identifiers. Strings may have them, because users and peers depend on those.
set -u

cd "$(dirname "$0")/../.." || exit 2
# shellcheck disable=SC2016 # Perl's variables
find common weaved weavectl weave-net regress -name '*.[ch]' | sort | xargs perl -e '
	open my $list, "<", "regress/lint/retired-words" or die;
	my %instead = map { chomp; split /\t+/ } grep { !/^#/ } <$list>;
	my $any = join "|", keys %instead;
	local $/;
	while (<>) {
		s{/\*.*?\*/|"(?:\\.|[^"\\])*"|\x27(?:\\.|[^\x27\\])*\x27}{ }gs;
		my %names = map { $_ => 1 } $ARGV, /\w+/g;
		for my $name (sort keys %names) {
			# SCM_RIGHTS belongs to the C library.
			next if $name eq "SCM_RIGHTS";
			my ($word) = lc($name) =~ /(?<![a-z])($any)(?![a-z])/ or next;
			my ($row) = grep { $word =~ /^(?:$_)$/ } keys %instead;
			print "$ARGV: $name: write $instead{$row}, not $word\n";
			$failed = 1;
		}
	}
	exit $failed;
'
