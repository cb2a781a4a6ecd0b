import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { isJsonObject, type JsonObject } from '../../../../../src/encoding/json-object.ts';
import { readJob } from '../../../../../src/state/jobs/spelling/read-job.ts';
import { type Place, scriptNotes } from '../../../../../src/state/jobs/spelling/script-notes.ts';

function pipeNotesOf(keys: JsonObject, place: Place = 'file'): readonly string[] {
  const notes = scriptNotes(readJob(keys).job, place).map(({ text }) => text);
  return notes.filter((text) => text.includes('the pipe still succeeds'));
}

it.each([
  ['pg_dump shop | gzip > shop.gz', 'gzip'],
  ['#!/bin/sh -e\npg_dump shop |\n  /usr/bin/zstd>shop.zst', 'zstd'],
  ['#!/bin/bash -e\n# set -o pipefail\ntar c /srv | gpg -e -r ops > srv.gpg', 'gpg'],
  ['cd /srv && mysqldump shop | gzip | AWS_PROFILE=backup aws s3 cp - s3://shop/dump', 'aws'],
  ['pg_dump shop \\\n  | sudo -u backup nice -n 19 restic backup --stdin', 'restic'],
  ['echo .dump | sqlite3 shop.db | ssh offsite "cat > shop.sql"', 'ssh'],
  ['./export.sh 2>&1 | tee export.log', 'tee'],
  ["cd /srv; flock lock sh -c 'pg_dump shop | xz > shop.xz'", 'xz'],
])('%j gets the same note in a file and in the form', (script, program) => {
  expect(pipeNotesOf({ script })).toEqual([expect.stringContaining(`"| ${program}"`)]);
  expect(pipeNotesOf({ script }, 'form')).toEqual(pipeNotesOf({ script }));
});

it.each([
  { script: '#!/usr/bin/env bash\nset -eo pipefail\npg_dump shop | gzip > shop.gz' },
  { script: '#!/bin/bash -euo pipefail\npg_dump shop | gzip > shop.gz' },
  { script: 'pg_dump shop | gzip > shop.gz', shell: 'bash -o pipefail' },
  { script: '#!/bin/bash\npg_dump shop | gzip > shop.gz\nexit "${PIPESTATUS[0]}"' },
  { script: '#!/usr/bin/env python3\nmode = read | zip' },
  { script: 'pg_dump shop || curl -f https://example.com/failed' },
  { script: 'echo "VACUUM" | psql shop' },
  { script: 'echo "dump | gzip"; ls | wc -l' },
  { script: 'case $1 in\n  gz|xz) echo packed;;\nesac' },
])('%j needs no note about pipes', (keys) => expect(pipeNotesOf(keys)).toEqual([]));

it('the advice depends on the shell', () => {
  const script = 'pg_dump shop | gzip > shop.gz';
  expect(pipeNotesOf({ script })[0]).toContain('the lines #!/usr/bin/env bash and set -eo pipefail');
  expect(pipeNotesOf({ script, shell: 'bash' })[0]).toContain('add the line set -o pipefail');
});

it('no job in the manual has a pipe that hides a failure', () => {
  const root = new URL('../../../../../', import.meta.url);
  const pages = readdirSync(new URL('docs', root), { recursive: true, encoding: 'utf8' }).map((page) => `docs/${page}`);
  const texts = ['README.md', ...pages]
    .filter((page) => page.endsWith('.md'))
    .map((page) => readFileSync(new URL(page, root), 'utf8'));
  const blocks = texts.flatMap((text) => [
    ...text.matchAll(/^```yaml.*\n([\s\S]*?)^```|<<'?(\w+)'?.*\n([\s\S]*?)^\2$/gm),
  ]);
  const documents = blocks.flatMap((block) => [...parseAllDocuments(block[1] ?? block[3] ?? '', { merge: true })]);
  const values = documents.filter(({ errors }) => errors.length === 0).map((document) => document.toJS());
  const jobs = values.flatMap((value) => value?.jobs ?? value).filter(isJsonObject);
  expect(jobs.length).toBeGreaterThan(20);
  expect(jobs.flatMap((job) => pipeNotesOf(job))).toEqual([]);
});
