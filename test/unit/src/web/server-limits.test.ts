import { expect, it } from 'vitest';
import { limits } from '../../../../src/common/limits.ts';
import * as webLimits from '../../../../src/web/api/server-limits.ts';

it('the web UI uses the same limits as the server', () => {
  expect(limits).toMatchObject({ ...webLimits });
});
