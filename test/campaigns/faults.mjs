// `npm run campaign faults`: suspends and kills real nodes on a private network, disconnects them, and fills their
// disks, while jobs are starting.
import { anyNumber, anyWord, oneOrMore, readOptions, runTests } from './campaign.mjs';

const options = readOptions('npm run campaign faults -- [options]', {
  plan: {
    default: 'storm',
    pattern: /^(storm|leader|upgrade)$/,
    about:
      'storm: a chaos test with random faults on all nodes\n' +
      'leader: freezes and disconnects the leader, and measures the longest time in which no job starts\n' +
      'upgrade: extends a single node with data of the first release to three servers, and then\n' +
      'restarts them one by one',
  },
  seed: { default: '1', pattern: anyNumber, about: 'seed for the random faults' },
  minutes: { default: '2', pattern: oneOrMore, about: 'duration of the chaos test, with a fault every 10 seconds' },
  times: {
    default: '5',
    pattern: oneOrMore,
    about: 'with --plan leader: number of measurements for each type of fault',
  },
  servers: { default: '5', pattern: oneOrMore, about: 'number of servers' },
  agents: { default: '3', pattern: anyNumber, about: 'number of agents' },
  'per-second': { default: '5', pattern: oneOrMore, about: 'number of jobs that are due each second' },
  'raft-multiplier': {
    default: '1',
    pattern: oneOrMore,
    about: 'setting of all servers; a higher value means longer timeouts, for a busy machine',
  },
  logs: { placeholder: 'FOLDER', pattern: anyWord, about: 'write the output of each node to a file in this folder' },
});
await runTests('test/cluster/faults.test.ts', {
  FAULTS_PLAN: options.plan,
  TEST_SEED: options.seed,
  FAULTS_MINUTES: options.minutes,
  FAULTS_TIMES: options.times,
  FAULTS_SERVERS: options.servers,
  FAULTS_AGENTS: options.agents,
  FAULTS_PER_SECOND: options['per-second'],
  FAULTS_MULTIPLIER: options['raft-multiplier'],
  ...(options.logs === undefined ? {} : { FAULTS_LOGS: options.logs }),
});
