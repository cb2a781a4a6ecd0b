import { describe, expect, it } from 'vitest';
import { loadConfig } from '../../../../src/config/load.ts';
import { fakeConfigHost, given } from '../../../support/fakes/config-host.ts';

const load = (environment: Readonly<Record<string, string>>) =>
  loadConfig(given({ server: 'true' }), fakeConfigHost({ environment }));

describe('environment variables', () => {
  it('environment variables are read with the prefix CARILLON_ or else DKRON_, and ignored if empty', async () => {
    expect((await load({ DKRON_REGION: 'd' })).config.region).toBe('d');
    expect((await load({ DKRON_REGION: 'd', CARILLON_REGION: 'c' })).config.region).toBe('c');
    expect((await load({ DKRON_REGION: 'd', CARILLON_REGION: '' })).config.region).toBe('d');
  });

  it('the environment variable for tags can contain several tags, separated by whitespace', async () => {
    expect((await load({ DKRON_TAG: 'a=1  b=x,y\n' })).config.tags).toEqual({ a: '1', b: 'x,y' });
  });

  it('environment variables for other lists contain values separated by commas', async () => {
    const { targets } = (await load({ CARILLON_JOIN: 'a,b:1' })).config.join;
    expect(targets).toEqual([
      { host: 'a', port: 8946 },
      { host: 'b', port: 1 },
    ]);
  });

  it('the error about an invalid value names the environment variable', async () => {
    await expect(load({ CARILLON_UI: 'maybe' })).rejects.toThrow('CARILLON_UI: "maybe" is not true or false');
  });

  it('environment variables that match no setting cause a warning, unless Kubernetes or Carillon itself sets them', async () => {
    const { notices } = await load({
      CARILLON_HTTP_ADR: ':1',
      CARILLON_EXECUTION_ID: 'x',
      CARILLON_SERVICE_HOST: 'x',
      CARILLON_PORT_8080_TCP: 'x',
      DKRON_WHATEVER: 'x',
    });
    expect(notices.filter(({ level }) => level === 'warn')).toEqual([
      { level: 'warn', message: 'ignoring the environment variable CARILLON_HTTP_ADR, which is not a known setting' },
    ]);
  });
});
