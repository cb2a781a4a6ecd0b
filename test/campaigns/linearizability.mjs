// `npm run campaign linearizability`: clients change and read the same jobs on three real servers while these fail. A
// checker then verifies the history.
import { anyNumber, oneOrMore, readOptions, runTests } from './campaign.mjs';

const options = readOptions('npm run campaign linearizability -- [options]', {
  rounds: {
    default: '10',
    pattern: oneOrMore,
    about:
      'number of rounds. In each one, the leader is disconnected, frozen and killed. With --log etcd, etcd is\n' +
      'killed, and then the leader is frozen and the next leader killed',
  },
  seed: { default: '1', pattern: anyNumber, about: 'seed for the requests of the clients' },
  log: {
    default: 'own',
    pattern: /^(own|etcd)$/,
    about: 'where the log is stored: own (by the servers) or etcd, which is started for this test',
  },
  porcupine: { about: 'also verify the same histories with Porcupine, which requires Go' },
});
await runTests('test/cluster/linearizability.guarantee.test.ts', {
  LINEARIZABILITY_ROUNDS: options.rounds,
  TEST_SEED: options.seed,
  LINEARIZABILITY_LOG: options.log,
  ...(options.porcupine ? { LINEARIZABILITY_PORCUPINE: '1' } : {}),
});
