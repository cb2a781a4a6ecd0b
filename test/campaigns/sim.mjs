// `npm run campaign sim`: runs seeds of the simulation, or one run with a crash at every possible point.
import { anyNumber, anyWord, oneOrMore, readOptions, runSimulation } from './campaign.mjs';

const options = readOptions('npm run campaign sim -- [options]', {
  seed: { default: '1', pattern: anyNumber, about: 'first seed' },
  seeds: { default: '1', pattern: oneOrMore, about: 'number of seeds' },
  fleet: { about: 'simulate three or five servers with agents instead of a single node' },
  etcd: { about: 'like --fleet, but with the log in etcd' },
  outbound: { about: 'like --fleet, but with outbound agents; can be combined with --etcd' },
  keepers: {
    about: 'like --fleet, but with keepers that fail, and handovers; can be combined with --etcd and --outbound',
  },
  handovers: { about: 'instead: handovers during long jobs that are short, too long, or never recorded' },
  model: { about: 'instead: compare drawn combinations of jobs, actions and faults with the model' },
  boundaries: {
    about:
      'instead: repeat a short run, and simulate a crash of the machine, of the node and of each actor after\n' +
      'each event',
  },
  victim: {
    placeholder: 'NAME',
    pattern: anyWord,
    about: 'with --boundaries: only crash the machine, the node, or this actor',
  },
  event: {
    placeholder: 'N',
    pattern: anyNumber,
    about: 'with --boundaries: only crash after this number of events',
  },
});
const isFleet = options.fleet || options.etcd || options.outbound || options.keepers;
const ofOneNode = options.boundaries ? 'boundaries.rotation.test.ts' : 'one-node.rotation.test.ts';
const ofFaults = isFleet ? 'fleet-storm.rotation.test.ts' : ofOneNode;
const file = options.model ? 'model.test.ts' : options.handovers ? 'handovers.rotation.test.ts' : ofFaults;
await runSimulation(`test/simulation/${file}`, ['test/simulation/seeds.txt'], {
  SIM_SEED: options.seed,
  SIM_SEEDS: options.seeds,
  SIM_BOUNDARIES: 'all',
  ...(options.etcd ? { SIM_ETCD: '1' } : {}),
  ...(options.outbound ? { SIM_OUTBOUND: '1' } : {}),
  ...(options.keepers ? { SIM_KEEPERS: '1' } : {}),
  ...(options.victim === undefined ? {} : { SIM_VICTIM: options.victim }),
  ...(options.event === undefined ? {} : { SIM_EVENT: options.event }),
});
