import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { expect, it } from 'vitest';
import { packLines, statsdLine } from '../../../../actors/statsd/actor.ts';
import { openPorts } from '../../../../actors/statsd/ports.ts';

it.each([
  ['a.b_total', 'a.b_total:3|c', 'a.b_total:3|c|#env:x'],
  ['answers{class="2xx"}', 'answers.2xx:3|c', 'answers:3|c|#env:x,class:2xx'],
  ['runs{job="a:b|c",node="n.1"}', 'runs.a_b_c.n_1:3|c', 'runs:3|c|#env:x,job:a_b_c,node:n.1'],
])('%s is written for statsd and for DogStatsD', (name, plain, tagged) => {
  const sample = { name, kind: 'counter', value: 3 } as const;
  expect(statsdLine(sample, { type: 'statsd' })).toBe(plain);
  expect(statsdLine(sample, { type: 'dogstatsd', tags: ['env:x'] })).toBe(tagged);
});

it('StatsD packets are filled with complete lines', () => {
  expect(packLines(['aa', 'bb', 'cc', 'long line'], 5)).toEqual(['aa\nbb', 'cc', 'long line']);
  expect(packLines([], 5)).toEqual([]);
});

it('metrics are sent as soon as the host name of the server can be resolved', async () => {
  const receiver = createSocket('udp4').bind(0, '127.0.0.1');
  await once(receiver, 'listening');
  const server = { host: 'metrics.example', port: receiver.address().port, dialect: { type: 'statsd' } } as const;
  const answers = [new Error('EAI_AGAIN'), null];
  const metrics = { readCounters: () => new Map(), readGauges: () => new Map() };
  const ports = openPorts({ servers: [server] }, { metrics }, (_, done) => done(answers.shift() ?? null, '127.0.0.1'));
  const send = (packet: string) => new Promise((done) => ports.send(server, packet, done));
  expect(await send('early')).toBe("the host name can't be resolved");
  const received = once(receiver, 'message');
  expect(await send('late')).toBe(null);
  expect(String((await received)[0])).toBe('late');
  receiver.close();
});
