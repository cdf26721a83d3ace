#!/bin/sh
# Prints the daemon's tables as functions of jq.
set -eu

cd "$(dirname "$0")"
awk -f causes.awk ../../../common/cause_table.h
echo "def daemon_tables: $(cat ../../helm/weaved/files/daemon.json);"
