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
])('without pipefail, %j gets the same note in a file and in the form', (script, program) => {
  const keys = script.startsWith('#!') ? { script } : { script, shell: 'sh' };
  expect(pipeNotesOf(keys)).toEqual([expect.stringContaining(`"| ${program}"`)]);
  expect(pipeNotesOf(keys, 'form')).toEqual(pipeNotesOf(keys));
});

it.each([
  { script: 'pg_dump shop | gzip > shop.gz' },
  { script: "bash -o pipefail -c 'pg_dump shop | gzip > shop.gz'" },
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

it.each(["sh -c 'pg_dump shop | gzip > shop.gz'", 'cd /srv; docker exec db bash -c "pg_dump shop | gzip > shop.gz"'])(
  'the default shell does not hide the note about the inner pipe of %j',
  (script) => expect(pipeNotesOf({ script })).toEqual([expect.stringContaining('in a further shell')]),
);

it.each([
  [{ script: 'dump > f && gzip f\nupload f.gz' }, 'if dump fails before &&'],
  [{ script: 'cd /srv && dump && gzip f; upload' }, 'if cd fails before &&'],
  [{ script: 'dump | gzip > f; prune', shell: '/bin/sh -o pipefail' }, 'if the pipe into gzip fails'],
  [{ script: 'prepare\ndump > f && gzip f\n' }, undefined],
  [{ script: 'dump > f && gzip f || exit 1\nupload' }, undefined],
  [{ script: '[ -f old ] && rm old\ndump' }, undefined],
  [{ script: 'if dump && gzip f; then upload; fi' }, undefined],
  [{ script: 'if due; then dump && gzip f; else skip; fi' }, undefined],
])('%j goes on after a failure: %s', (keys, beginning) => {
  const notes = scriptNotes(readJob(keys).job, 'file').map(({ text }) => text);
  expect(notes).toEqual(beginning === undefined ? [] : [expect.stringContaining(beginning)]);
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
