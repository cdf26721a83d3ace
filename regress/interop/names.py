#!/usr/bin/python3
"""Prints each public name of a release that today's product lacks, and then fails.

    names.py RELEASE SOURCE BUILD

RELEASE is a built tree. Other tests and "make lint" hold today's manuals and
the tests of the alerts to the programs, so these can stand for them here.
"""
import json
import pathlib
import re
import subprocess
import sys

import yaml

# Names that are gone on purpose, as "alerts: NAME"; CHANGES.md has the upgrade step.
WITHDRAWN = set()
LACKS_ARGUMENT = re.compile('is missing|is not running|use one of --')


class Product:
    def __init__(self, source, build):
        self.source, self.build = pathlib.Path(source), pathlib.Path(build)

    def read(self, pattern):
        return ''.join(path.read_text() for path in self.source.glob(pattern))

    def run(self, program, *arguments):
        """Runs as nobody, so that no command has an effect. That user may not reach the folder."""
        with open(self.build / program) as file:
            return subprocess.run([program, *arguments], executable=f'/dev/fd/{file.fileno()}',
                                  pass_fds=[file.fileno()], user=65534, stdin=subprocess.DEVNULL,
                                  capture_output=True, text=True)


def alerts(product):
    for group in yaml.safe_load(product.read('etc/prometheus/weaved.rules.yml'))['groups']:
        for rule in group['rules']:
            yield rule['alert']
            yield from (f'{rule["alert"]} {key}={value}' for key, value in rule['labels'].items())
    for test in yaml.safe_load(product.read('etc/prometheus/weaved.rules.test.yml'))['tests']:
        for step in test.get('alert_rule_test', []):
            for fired in step.get('exp_alerts') or []:
                yield from (f'{step["alertname"]} {key}' for key in fired['exp_labels'])


def metrics(product):
    yield from re.findall(r'"(weave(?:d|npc)?_[a-z_]*[a-z])', product.read('weaved/http/*.c'))
    page = product.read('docs/**/metrics.md')
    for name, labels in re.findall(r'^\| `(weave\w+)`.*\|(.*)\|.*\|$', page, re.M):
        yield name
        yield from (f'{name} {label}' for label in re.findall(r'\w+', labels))


def settings(product):
    return re.findall(r'^([a-z0-9-]+):', product.run('weaved', '-nv', '-f', '/dev/null').stdout, re.M)


def schema_paths(schema, prefix):
    for key, below in schema.get('properties', {}).items():
        yield prefix + key
        if isinstance(below, dict):
            yield from schema_paths(below, f'{prefix}{key}.')


def chart_values(product):
    return schema_paths(json.loads(product.read('etc/helm/weaved/values.schema.json')), '')


def options(product):
    for program in 'weaved', 'weavectl', 'kubectl-weave':
        for item in re.findall(r'^\.It .*', product.read(f'man/{program}.8'), re.M):
            yield from (f'{program} -{name}' for name in re.findall(r'(?:Fl|,) (-[a-z-]+|[a-zA-Z])(?!\S)', item))


def commands(product, program):
    return set(re.findall(r'^\.It Cm ([a-z][a-z-]*(?: [a-z][a-z-]*)*)', product.read(f'man/{program}.8'), re.M))


def lost_commands(old, new):
    """Asks the programs, because a renamed command lives on as an alias."""
    for command in commands(old, 'weavectl'):
        result = new.run('weavectl', '-s', '/nonexistent', *command.split())
        if result.returncode == 2 and not LACKS_ARGUMENT.search(result.stderr):
            yield f'weavectl {command}'
    for command in commands(old, 'kubectl-weave'):
        if 'name the node' in new.run('kubectl-weave', *command.split()).stderr:
            yield f'kubectl weave {command}'


def main():
    old, new = Product(sys.argv[1], f'{sys.argv[1]}/build'), Product(*sys.argv[2:])
    lost = [f'commands: {name}' for name in lost_commands(old, new)]
    for kind in alerts, metrics, settings, chart_values, options:
        former, present = set(kind(old)), set(kind(new))
        print(f'{len(former)} {kind.__name__}')
        if not present:
            sys.exit(f'found no {kind.__name__} of today')
        lost += [f'{kind.__name__}: {name}' for name in former - present]
    sys.exit('\n'.join(sorted(set(lost) - WITHDRAWN)) or 0)


main()
