// `npm run campaign overload`: measures from outside how late jobs start while the API receives far more requests than
// it can handle.
import { numbers, oneOrMore, readOptions, runTests } from './campaign.mjs';

const options = readOptions('npm run campaign overload -- [options]', {
  times: {
    default: '10,20,40',
    pattern: numbers,
    about: 'loads to test, one after the other, as multiples of 1,000 GETs and 100 new jobs per second',
  },
  clients: { default: '10000', pattern: oneOrMore, about: 'number of WebSocket clients, a tenth of which never read' },
  listen: {
    default: 'one-job',
    pattern: /^(one-job|all)$/,
    about: 'events that each client receives: one-job (those of a single job) or all',
  },
  seconds: { default: '20', pattern: oneOrMore, about: 'duration of each load' },
  due: { default: '100', pattern: oneOrMore, about: 'number of jobs that are due each second' },
});
const webSockets = Number(options.clients);
const OVERLOAD = JSON.stringify({
  times: options.times.split(',').map(Number),
  webSockets,
  deafWebSockets: Math.floor(webSockets / 10),
  slowWriters: Math.floor(webSockets / 50),
  slowReaders: Math.floor(webSockets / 500),
  listenTo: options.listen,
  seconds: Number(options.seconds),
  duePerSecond: Number(options.due),
});
await runTests('test/cluster/overload.load.test.ts', { OVERLOAD });
