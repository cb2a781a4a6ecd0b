// `npm run campaign kills`: kills a node or its keeper with kill -9 at random times while jobs start every second, and
// lists all violations of the guarantees.
import { anyNumber, oneOrMore, readOptions, runTests } from './campaign.mjs';

const options = readOptions('npm run campaign kills -- [options]', {
  times: { default: '100', pattern: oneOrMore, about: 'number of times that each victim is killed' },
  victim: {
    placeholder: 'NAME',
    pattern: /^(?:node|node-with-keeper|keeper)$/,
    about: 'only kill: node, node-with-keeper or keeper',
  },
  seed: { default: '1', pattern: anyNumber, about: 'seed for the random times' },
  'per-second': { default: '200', pattern: oneOrMore, about: 'number of jobs that are due each second' },
});
await runTests('test/cluster/kills.guarantee.test.ts', {
  KILLS_TIMES: options.times,
  ...(options.victim === undefined ? {} : { KILLS_VICTIM: options.victim }),
  TEST_SEED: options.seed,
  KILLS_PER_SECOND: options['per-second'],
});
