// `npm run campaign disasters`: a cluster of real nodes loses disks, gets old copies back and meets other clusters. It
// must soon run its jobs again.
import { join } from 'node:path';
import { anyWord, oneOrMore, readOptions, runTests } from './campaign.mjs';
import { buildRelease, previousRelease } from './earlier-releases.mjs';

const options = readOptions('npm run campaign disasters -- [options]', {
  agents: { default: '10', pattern: oneOrMore, about: 'number of agents, in addition to three servers' },
  only: { placeholder: 'WORDS', pattern: anyWord, about: 'only test disasters whose names contain WORDS' },
  logs: { placeholder: 'FOLDER', pattern: anyWord, about: 'write the output of each node to a file in this folder' },
});

await runTests('test/cluster/disasters.test.ts', {
  DISASTERS_AGENTS: options.agents,
  DISASTERS_RELEASED: join(buildRelease(previousRelease), 'dist/bundle/actors/main.js'),
  ...(options.logs === undefined ? {} : { DISASTERS_LOGS: options.logs }),
  ...(options.only === undefined ? {} : { DISASTERS_ONLY: options.only }),
});
