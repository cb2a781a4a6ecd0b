import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { apiErrors, errorHeader } from '../../../../../actors/api/server/errors.ts';
import { decodeJob } from '../../../../../src/state/jobs/definition/job-json.ts';
import { validateJob } from '../../../../../src/state/jobs/definition/job-rules.ts';
import { namedFields } from '../../../../../src/state/jobs/job-fields.ts';
import { testRules } from '../../../../support/api/api-harness.ts';
import { openApi } from '../../../../support/api/openapi.ts';

describe('docs/api/jobs.md', () => {
  it('docs/api/jobs.md contains only examples that are valid jobs without unknown keys', () => {
    const page = readFileSync(path.resolve(import.meta.dirname, '../../../../../docs/api/jobs.md'), 'utf8');
    const examples = [...page.matchAll(/```json\n(.*?)```/gs)].map(([, json = '']) => json);
    expect(examples.length).toBeGreaterThan(0);
    for (const json of examples) {
      const decoded = decodeJob(Buffer.from(json));
      expect([json, decoded.ok ? validateJob(decoded.value, testRules) : decoded.error]).toEqual([json, null]);
      expect(Object.keys(JSON.parse(json)).filter((key) => !namedFields.some((field) => field.key === key))).toEqual(
        [],
      );
    }
  });
});

describe('error messages of the API', () => {
  it('error messages of the API end with a period, and contain only characters that are allowed in a header', () => {
    for (const [code, [status, sentence]] of Object.entries(apiErrors)) {
      expect(sentence).toMatch(/^[\x20-\x7e]+\.$/);
      expect(status).toBeGreaterThanOrEqual(400);
      expect(errorHeader(code as keyof typeof apiErrors)).toBe(`${code}; ${sentence}`);
    }
    const responses = Object.values(openApi.paths).flatMap((methods) =>
      Object.values(methods).flatMap((operation) => Object.values(operation.responses)),
    );
    for (const { description, 'x-error-codes': codes } of responses)
      if (codes !== undefined) expect(description).toMatch(/^[\x20-\x7e]+\.$/);
    expect(errorHeader('job_not_found', 'no\r\njob é\u0000')).toBe('job_not_found; no?job \\u00e9?');
  });
});
