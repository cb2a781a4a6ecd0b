import { describe, expect, it } from 'vitest';
import { neededKeys } from '../../../../src/state/jobs/executor-keys.ts';
import { secretKeys } from '../../../../src/state/secrets/job-secrets.ts';
import type { Draft } from '../../../../src/web/pages/jobs/edit/draft.ts';
import { gapsIn } from '../../../../src/web/pages/jobs/edit/gaps.ts';
import { forgottenIn, textWithoutSecrets, withoutSecrets } from '../../../../src/web/pages/jobs/edit/typed-secrets.ts';

const command = (text: string): Draft => ({ executor: 'shell', executor_config: { command: text } });

describe('unsaved input in the browser', () => {
  it.each([
    command('pg_dump --password hunter2 shop'),
    command('PGPASSWORD="hunter2" pg_dump shop'),
    command("export API_KEY='hunter2'\nsh sync.sh"),
    command('curl -u ann:hunter2 https://shop.example/'),
    command('curl -H "Authorization: Bearer hunter2" https://shop.example/'),
    command('curl https://ann:hunter2@shop.example/'),
    command('curl "https://shop.example/?page=2&token=hunter2"'),
    command('mysql -u shop -phunter2 shop'),
    { executor_config: { env: 'STAGE=test,SECRET=hunter2' } },
    { executor_config: { headers: '["Accept: text/plain","Cookie: hunter2"]' } },
    { executor_config: { body: '{"user":"ann","password":"hunter2"}' } },
    { processors: { webhook: { url: 'https://ann:hunter2@shop.example/' } } },
    { notify: { to: ['mail:ann@b.c', 'slack:https://hooks.slack.com/services/hunter2'] } },
    { params: [{ name: 'api_token', default: 'hunter2' }] },
  ])('contains no secrets: %j', (draft) => {
    const stored = withoutSecrets(draft, {});
    expect(JSON.stringify(stored)).not.toContain('hunter2');
    expect(forgottenIn(stored)).toHaveLength(1);
    // Invalid JSON that is still being typed.
    expect(textWithoutSecrets(JSON.stringify(draft, null, 2).slice(0, -2))).not.toContain('hunter2');
  });

  it('input that the browser stores contains no values of settings that the server hides', () => {
    const whole = Object.entries(secretKeys.executors).flatMap(([executor, row]) =>
      Object.entries(row).flatMap(([key, finder]) => (finder === 'whole' ? [[executor, key] as const] : [])),
    );
    expect(whole.length).toBeGreaterThan(2);
    for (const [executor, key] of whole) {
      const stored = withoutSecrets({ executor, executor_config: { [key]: 'hunter2' } }, {});
      expect(JSON.stringify(stored), `${executor}.${key}`).not.toContain('hunter2');
    }
  });

  it('input that the browser stores contains all settings that are not secret', () => {
    const draft = {
      ...command('tar -cf backup.tar -C /srv/authors . && echo "$PASSWORD" | sh upload.sh --user ann'),
      env_secrets: { PGPASSWORD: 'shop-db' },
      metadata: { author: 'Ann' },
      retries: 3,
    };
    expect(withoutSecrets(draft, {})).toEqual(draft);
    expect(forgottenIn(draft)).toEqual([]);
  });

  it('input that the browser stores contains placeholders for secrets that were not changed', () => {
    const known = { executor_config: { password: 'hunter2', subject: 'a' } };
    const stored = withoutSecrets({ executor_config: { password: 'hunter2', subject: 'b' } }, known);
    expect(stored).toEqual({ executor_config: { password: '***', subject: 'b' } });
    expect(forgottenIn(stored)).toEqual([]);
  });

  it('unsaved input with a very long word is kept, which a quadratic search would never finish', () => {
    const draft = command('a'.repeat(1_000_000));
    expect(withoutSecrets(draft, {})).toEqual(draft);
  });
});

describe('the settings without which a job cannot be saved', () => {
  it.each([...neededKeys].filter(([, keys]) => keys.length > 0))(
    'are those that the %s executor requires',
    (executor, keys) => {
      const draft = { name: 'a', schedule: '@daily', executor };
      expect(gapsIn(draft, 'cron').length).toBeGreaterThan(0);
      const config = Object.fromEntries(keys.map((key) => [key, 'x']));
      expect(gapsIn({ ...draft, executor_config: config }, 'cron')).toEqual([]);
    },
  );
});
