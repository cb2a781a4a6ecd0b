import { expect, it } from 'vitest';
import * as webLimits from '../../../../src/web/api/server-limits.ts';

it('the web UI uses the same limits as the server', () => {
  expect(limits).toMatchObject({ ...webLimits });
});
