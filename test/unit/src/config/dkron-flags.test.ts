import { expect, it } from 'vitest';
import { fileOnlyKeys, flags } from '../../../../src/config/flag-table.ts';

/** The flags in the output of `dkron agent --help` in version 4.1, with their types and defaults. */
const ofDkron = `
--advertise-addr string
--advertise-rpc-port int
--agent-run-max-retries int 3
--agent-run-retry-initial-interval duration 1s
--agent-run-retry-max-interval duration 30s
--bind-addr string {{ GetPrivateIP }}:8946
--bootstrap-expect int 0
--config string
--cronitor-endpoint string
--data-dir string dkron.data
--datacenter string dc1
--disable-usage-stats bool false
--dog-statsd-addr string
--dog-statsd-tags list
--enable-prometheus bool false
--encrypt string
--http-addr string :8080
--join list
--log-level string info
--mail-from string
--mail-host string
--mail-password string
--mail-payload string
--mail-port int 0
--mail-subject-prefix string [Dkron]
--mail-username string
--node-name string
--otel-endpoint string
--pre-webhook-endpoint string
--pre-webhook-headers list
--pre-webhook-payload string
--profile string lan
--raft-multiplier int 1
--region string global
--retry-interval duration 30s
--retry-join list
--retry-max int 0
--rpc-port int 6868
--serf-reconnect-timeout duration 24h
--server bool false
--statsd-addr string
--tag list
--ui bool true
--webhook-endpoint string
--webhook-headers list
--webhook-payload string
--webhook-url string
`;

/** Flags that have another default than in Dkron. docs/migrate/differences-from-dkron.md gives the reasons. */
const otherDefaults = { '--data-dir': 'carillon.data', '--http-addr': '127.0.0.1:8080', '--advertise-rpc-port': '0' };

it('every flag of Dkron is supported, with its type and default', () => {
  const known = new Map(flags.map(({ name, kind, default: value }) => [`--${name}`, [kind, value]]));
  const differing = ofDkron
    .trim()
    .split('\n')
    .filter((line) => {
      const [name = '', kind, ...value] = line.split(' ');
      const standard = Object.entries(otherDefaults).find(([flag]) => flag === name)?.[1] ?? value.join(' ');
      return known.get(name)?.join(' ') !== `${kind} ${standard}`;
    });
  expect(differing).toEqual([]);
});

it('every key that Dkron supports only in its configuration file is supported', () => {
  expect(fileOnlyKeys).toEqual(expect.arrayContaining(['tags', 'bootstrap', 'devmode', 'reconcileinterval']));
});

it('the help text of each flag describes an available feature', () => {
  expect(flags.filter(({ help }) => /not (?:yet|available)|this version/i.test(help))).toEqual([]);
});
