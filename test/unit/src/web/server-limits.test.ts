import { expect, it } from 'vitest';
import * as webLimits from '../../../../src/web/api/server-limits.ts';
import { declaredLimits, limitNamed } from '../../../support/repository/limits.ts';

it('the web UI uses the same limits as the server', () => {
  const limits = declaredLimits();
  for (const [name, value] of Object.entries(webLimits)) expect(value, name).toBe(limitNamed(limits, name).value);
});
