import type { StringMap } from '../../src/common/string-map.ts';
import { nodeName } from '../../src/common/units.ts';
import { parseOrNull } from '../../src/encoding/json-object.ts';
import { notificationJson, templateData } from '../../src/notifications/notifications.ts';
import { originOf } from '../../src/notifications/senders.ts';
import { headersOf } from '../../src/notifications/settings.ts';
import { compileTemplate, TemplateError } from '../../src/notifications/template.ts';
import { hidden } from '../../src/state/secrets/job-secrets.ts';
import type { ProcessedAttempt } from './protocol.ts';
import { createSendingProcessor, isWanted, runOf, type SendingOptions } from './sending.ts';
import type { Processor } from './types.ts';

/**
 * The processor `webhook` sends a POST request. Its body is JSON with the details of the attempt, or the result of
 * the template in `payload`.
 */
export function createWebhookProcessor(options: SendingOptions): Processor {
  return createSendingProcessor('webhook', options, (attempt, config) => {
    if (!isWanted(attempt, { onSuccess: 'true', ...config })) return null;
    const { url = '', forward = 'true' } = config;
    if (!/^https?:\/\/[^/]/.test(url) || !URL.canParse(url))
      return { problem: `its url ${JSON.stringify(hidden(url, 'webhooks'))} is not valid` };
    const problems: string[] = [];
    const given = headersOf(writtenHeaders(config.headers ?? '', problems), (problem) => problems.push(problem));
    const body = bodyOf(attempt, config, problems);
    const [problem] = problems;
    if (problem !== undefined) return { problem };
    const headers = new Map(Object.entries({ 'Content-Type': 'application/json', ...given }));
    const origin = originOf(url);
    const note = forward === 'false' ? `Output sent to ${origin}` : null;
    const send = (): Promise<void> => options.senders.http({ method: 'POST', url, headers, body });
    return { messages: [{ address: `webhook ${origin}`, send }], note };
  });
}

/** The headers are a JSON array of strings such as `Name: value`, as in `http` jobs. */
function writtenHeaders(json: string, problems: string[]): readonly string[] {
  if (json === '') return [];
  const value = parseOrNull(json);
  if (Array.isArray(value) && value.every((item) => typeof item === 'string')) return value;
  problems.push('its headers must be a JSON array such as ["Name: value"]');
  return [];
}

function bodyOf(attempt: ProcessedAttempt, config: StringMap, problems: string[]): string {
  const { payload = '', reporting_node = '' } = config;
  const { success } = attempt;
  const run = runOf(attempt);
  const reportingNode = nodeName(reporting_node);
  if (payload === '') {
    const summary = `${success ? 'succeeded' : 'failed'} on ${run.node}`;
    return notificationJson({ event: success ? 'success' : 'failure', job: run.job, summary, run }, reportingNode);
  }
  try {
    return compileTemplate(payload)(templateData(run, reportingNode));
  } catch (error) {
    if (!(error instanceof TemplateError)) throw error;
    problems.push(`its payload: ${error.message}`);
    return '';
  }
}
