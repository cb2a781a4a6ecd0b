import { describe, expect, it } from 'vitest';
import { explainEnding } from '../../../../../src/state/outputs/explain-ending.ts';
import { unreachableServer } from '../../../../../src/state/outputs/unreachable-servers.ts';

describe('unreachableServer', () => {
  it.each([
    'psql: error: connection to server at "db-4" (10.0.0.4), port 5432 failed: Connection refused',
    'pg_dump: error: connection to server at "db-4" (10.0.0.4), port 5432 failed: timeout expired',
    'connection to server at "db-4", port 5432 failed: FATAL:  the database system is starting up',
    'connect ECONNREFUSED db-4:5432',
    'dial tcp db-4:5432: connect: connection refused',
    'Connection to DB-4:5432 refused. Check that the hostname and port are correct.',
    'curl: (7) Failed to connect to db-4 port 5432 after 2 ms: Connection refused',
    'ssh: connect to host db-4 port 5432: Connection refused',
    "HTTPConnectionPool(host='db-4', port=5432): Max retries exceeded: [Errno 111] Connection refused",
    "ERROR 2003 (HY000): Can't connect to MySQL server on 'db-4:5432' (111)",
  ])('finds the server in %s', (line) => expect(unreachableServer(line)).toBe('db-4:5432'));

  it('finds a server without a port', () => {
    expect(unreachableServer("ERROR 2002 (HY000): Can't connect to MySQL server on 'db-4' (111)")).toBe('db-4');
  });

  it.each([
    'psql: error: connection to server at "db-4", port 5432 failed: FATAL:  password authentication failed',
    'main.go:42: connection refused',
    'disk full on db-4:5432',
  ])('finds none in %s', (line) => expect(unreachableServer(line)).toBeUndefined());

  it('takes little time for a long line', () => {
    const line = `connection refused ${'to "a'.repeat(400)}`;
    expect(unreachableServer(line)).toBeUndefined();
  });
});

it('jobs that cannot connect to the same database have the same problem, whatever program they use', () => {
  const keyOf = (job: string, lastLine: string): string =>
    explainEnding({ code: 'exit', value: '1' }, { job, error: 'exit status 1', output: Buffer.from(lastLine) }).key;
  const report = keyOf('report', 'psql: error: connection to server at "db-4", port 5432 failed: Connection refused');
  expect(keyOf('load', 'dial tcp db-4:5432: i/o timeout')).toBe(report);
  expect(keyOf('load', 'dial tcp db-5:5432: i/o timeout')).not.toBe(report);
});
