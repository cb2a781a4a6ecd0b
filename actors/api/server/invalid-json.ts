import { describeJsonError, scanValue } from '../../../src/encoding/json-reader.ts';

/** Says where a body stops being JSON. Programs send it in one line, so the line alone wouldn't help. */
export function describeInvalidBody(text: string): string {
  if (text.trim() === '') return 'the body is not valid JSON: it only contains spaces';
  const scan = scanValue(new TextEncoder().encode(text));
  const position = (scan.ok ? scan.end : scan.at) + 1;
  return `the body is not valid JSON at byte ${position}, in ${describeJsonError(text) ?? 'its first line'}`;
}
