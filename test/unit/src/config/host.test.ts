import { homedir } from 'node:os';
import { expect, it, vi } from 'vitest';
import { systemConfigHost } from '../../../../src/config/host.ts';

vi.mock('node:os', async (original) => ({ ...(await original<typeof import('node:os')>()), homedir: vi.fn() }));

it('the home directory is null if the user has none', () => {
  vi.mocked(homedir).mockImplementation(() => {
    throw new Error('A system error occurred: uv_os_homedir returned ENOENT (no such file or directory)');
  });
  expect(systemConfigHost().homeDirectory).toBeNull();
  vi.mocked(homedir).mockReturnValue('');
  expect(systemConfigHost().homeDirectory).toBeNull();
});

it('the configuration can be read if the current directory was deleted', () => {
  const deleted = vi.spyOn(process, 'cwd').mockImplementation(() => {
    throw new Error('ENOENT: no such file or directory, uv_cwd');
  });
  vi.stubEnv('PWD', '/deleted');
  expect(systemConfigHost().workingDirectory).toBe('/deleted');
  deleted.mockRestore();
  vi.unstubAllEnvs();
});
