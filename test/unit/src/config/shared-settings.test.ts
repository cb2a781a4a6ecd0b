import { expect, it } from 'vitest';
import { describeSharedSettings } from '../../../../src/config/shared-settings.ts';
import { cli } from '../../../support/cli/cli.ts';

const describe = async (...flags: readonly string[]): Promise<string> => {
  const { started, error } = await cli(['agent', '--server', ...flags]);
  if (started === null) throw new Error(error);
  return describeSharedSettings(started.config);
};

it.each([
  ['mail-host', '--mail-host=mx'],
  ['webhook-endpoint', '--webhook-endpoint=https://a.example/x'],
  ['cronitor-endpoint', '--cronitor-endpoint=https://a.example/x'],
  ['oidc-issuer', '--oidc-issuer=https://login.example.com', '--oidc-client-id=a'],
  [
    'oidc-required-claim',
    '--oidc-issuer=https://a.example',
    '--oidc-client-id=a',
    '--oidc-required-claim=hd=b.example',
  ],
  ['trusted-proxy', '--trusted-proxy=10.0.0.5'],
  ['trusted-proxy-headers', '--trusted-proxy=10.0.0.5', '--trusted-proxy-headers=Remote-User'],
  ['output-limit', '--output-limit=1000'],
])('%s changes the description of the settings', async (name, ...flags) => {
  const [before, after] = [await describe(), await describe(...flags)];
  expect(after).toMatch(new RegExp(`(?:^|,)${name}:`));
  expect(after).not.toBe(before);
});

it('passwords and URL paths do not change the description of the settings', async () => {
  const mail = ['--mail-host=mx', '--mail-username=ann'];
  const withSecrets = (secret: string) =>
    describe(
      ...mail,
      `--mail-password=${secret}`,
      `--webhook-endpoint=https://a.example/${secret}`,
      `--webhook-headers=Authorization: ${secret}`,
      `--webhook-payload={"token": "${secret}"}`,
    );
  expect(await withSecrets('one')).toBe(await withSecrets('two'));
  // Whether there is a password is compared.
  expect(await describe(...mail)).not.toBe(await describe(...mail, '--mail-password=x'));
});
