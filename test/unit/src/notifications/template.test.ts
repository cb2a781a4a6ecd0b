import { readFileSync } from 'node:fs';
import fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { GoTime } from '../../../../src/notifications/go-time.ts';
import { compileTemplate, type TemplateData, TemplateError } from '../../../../src/notifications/template.ts';

/** The results of Go's text/template for the data below. If there is no text, the template is invalid. */
const recorded: readonly { readonly template: string; readonly text?: string }[] = JSON.parse(
  readFileSync(new URL('../../../fixtures/go/templates.json', import.meta.url), 'utf8'),
);

const data: TemplateData = {
  Report: 'Executed: a\n',
  JobName: 'backup',
  ReportingNode: 'n1',
  StartTime: new GoTime(1_795_244_843_641_123_576n),
  FinishedAt: new GoTime(1_767_225_600_000_000_000n),
  Success: 'false',
  NodeName: 'n2',
  Output: 'a "b" <c> & \'d\'\\ = é\n\tline',
};

describe('notification templates', () => {
  it.each(recorded)('produce the same text or error as in Go: $template', ({ template, text }) => {
    const filled = (): string => compileTemplate(template)(data);
    if (text === undefined) expect(filled).toThrow(TemplateError);
    else expect(filled()).toBe(text);
  });

  // The expected texts are those of Go with the same TZ.
  it.each([
    ['Europe/Berlin', '2026-11-21 08:07:23.641123576 +0100 CET', '+01:00 +0100'],
    ['America/St_Johns', '2026-11-21 03:37:23.641123576 -0330 NST', '-03:30 -0330'],
    ['Asia/Singapore', '2026-11-21 15:07:23.641123576 +0800 +08', '+08:00 +0800'],
    ['UTC', '2026-11-21 07:07:23.641123576 +0000 UTC', '+00:00 Z'],
  ])('show local times in the time zone of the server: %s', (zone, time, offsets) => {
    vi.stubEnv('TZ', zone);
    const template = '{{.StartTime.Local}} {{.StartTime.Local.Format "-07:00 Z0700"}} {{.StartTime.Local.UTC}}';
    expect(compileTemplate(template)(data)).toBe(`${time} ${offsets} ${data.StartTime}`);
    vi.unstubAllEnvs();
  });

  it('can write any string as valid JSON', () => {
    fc.assert(
      fc.property(fc.string({ unit: 'binary' }), (output) => {
        const filled = compileTemplate('{"text": {{.Output | json}}}')({ ...data, Output: output });
        expect(JSON.parse(filled)).toEqual({ text: output });
      }),
    );
  });

  it('templates with any content produce a text or a TemplateError, and no other error', () => {
    const pieces = [
      '{{',
      '}}',
      '-',
      ' ',
      '.JobName',
      '"a"',
      '(',
      ')',
      '|',
      'if ',
      'else',
      'end',
      'with ',
      'eq ',
      '$',
      '`',
      '/*',
      '*/',
      'x',
      '7',
    ];
    fc.assert(
      fc.property(fc.array(fc.constantFrom(...pieces), { maxLength: 12 }), (parts) => {
        try {
          expect(typeof compileTemplate(parts.join(''))(data)).toBe('string');
        } catch (error) {
          expect(error).toBeInstanceOf(TemplateError);
        }
      }),
      { numRuns: 500 },
    );
  });

  it('the error message for an unknown field lists the available fields', () => {
    expect(() => compileTemplate('{{.Job}}')(data)).toThrow('unknown field .Job; expected one of .Report, .JobName');
  });
});
