import { expect, it } from 'vitest';
import { readJob } from '../../../../src/state/jobs/spelling/read-job.ts';
import { describeScript } from '../../../../src/web/pages/jobs/edit/script.ts';

it.each([
  ['dump | gzip', 'bash', 'Runs with -eo pipefail', false],
  ['echo "$HOME"', 'bash', 'Runs with -eo pipefail', false],
  ['#!/bin/sh -e\ndump | gzip', 'sh', 'Runs with -e, but without pipefail', true],
  ['#!/bin/sh -e\ndump || echo "a | b"', 'sh', 'Runs with -e, but without pipefail', false],
  ['#!/bin/bash\n# set -e\ndump\nupload', 'bash', 'Only the last command decides the result', true],
  ['date', '', 'Runs without a shell', false],
])('the line below the script %j says: %s, %s', (script, program, words, isRisky) => {
  expect(describeScript(readJob({ script }).job)).toMatchObject({ program, words, isRisky });
});
