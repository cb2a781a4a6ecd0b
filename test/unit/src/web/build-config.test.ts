import path from 'node:path';
import { resolveConfig } from 'vite';
import { afterEach, expect, it, vi } from 'vitest';

const root = path.resolve(import.meta.dirname, '../../../../src/web');

afterEach(() => vi.unstubAllEnvs());

it.each(['test', 'development'])('the web interface is built for production even if NODE_ENV is %s', async (value) => {
  vi.stubEnv('NODE_ENV', value);
  const config = await resolveConfig({ root, configLoader: 'native' }, 'build', 'production', 'production');
  expect(config.isProduction).toBe(true);
});
