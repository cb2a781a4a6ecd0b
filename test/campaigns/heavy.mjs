// `npm run campaign heavy`: runs heavy tasks on a node, one after the other, while jobs are due every second. Prints
// its memory, zombie processes, and whether the jobs started on time.
import { anyNumber, oneOrMore, readOptions, runTests } from './campaign.mjs';

const options = readOptions('npm run campaign heavy -- [options]', {
  output: { default: '10000000000', pattern: anyNumber, about: 'number of bytes that a single job writes' },
  runs: { default: '10000', pattern: oneOrMore, about: 'number of short consecutive runs' },
  due: { default: '1000', pattern: oneOrMore, about: 'number of jobs that are due at the same time' },
  beats: {
    default: '20',
    pattern: oneOrMore,
    about: 'number of other jobs, which are due each second during the whole test',
  },
});
const HEAVY = JSON.stringify({
  outputBytes: Number(options.output),
  runsInARow: Number(options.runs),
  dueAtOnce: Number(options.due),
  beats: Number(options.beats),
});
await runTests('test/cluster/heavy.load.test.ts', { HEAVY });
