#!/bin/sh
# Prints the chart's schema with the names of the daemon's settings.
set -eu

cd "$(dirname "$0")/../.."
names=$(sed -n 's/^    {\("[a-z0-9-]*"\), &conf_type_.*/\1/p' weaved/parent/conf/key.c | LC_ALL=C sort |
    sed '$!s/$/,/' | paste -sd ' ' | fold -s -w 72 | sed 's/^/        /; s/ $//')
sed '/"propertyNames"/q' etc/helm/weaved/values.schema.json
echo "$names"
sed -n '1,/"propertyNames"/d; /]},/,$p' etc/helm/weaved/values.schema.json
