import { parseAst } from 'rolldown/parseAst';
import { describe, expect, it } from 'vitest';
import { endingJson } from '../../actors/api/runs/attempt-texts.ts';
import { explainedJson } from '../../actors/api/runs/launch-schemas.ts';
import { shownReason } from '../../src/cli/runs/attempt-requests.ts';
import { reasonOf } from '../../src/cli/runs/failure-notes.ts';
import { jobName } from '../../src/common/units.ts';
import { reasonText } from '../../src/state/runs/explanations/reason-texts.ts';
import { refusalOf } from '../../src/state/runs/launch/check-run.ts';
import { because, reasonCodes } from '../../src/state/runs/reasons/reasons.ts';
import { readSources } from '../support/repository/source-tree.ts';

/** Doesn't match the names of routes, keys, flags and commands. */
const internalWord = /(?<![-/\w.`{:]|carillon )(?:launch(?:es|ed|ing)?|executions?)(?![-/\w`=])/i;

/** Texts that are stored, that match Dkron's, that programs rely on, or that are names. */
const fixedTexts: Readonly<Record<string, RegExp>> = {
  'actors/api/runs/attempt-schemas.ts': /^Execution$/,
  'actors/api/server/events/routes.ts': /^Topics/,
  'actors/notifier/general-deliveries.ts': /^ execution report$/,
  'src/cli/program/help.ts': /^executions \w+$/,
  'src/cli/runs/events.ts': /^(?:launch|execution) \w+$/,
  'src/cli/runs/launches.ts': /^launches \[job\]$/,
  'src/executors/plugins/dkron/processor.ts': /^Execution$/,
  'src/executors/shell/attempt.ts': /^execution time exceeding/,
  'src/notifications/notifications.ts': /^\nExecution group: $/,
  'src/state/conversion/previous-reasons.ts': /./,
  'src/state/machine/ledger.ts': /^more executions run/,
  'src/state/outputs/outputs.ts': /^grpc: /,
  'src/state/runs/reasons/reason-rows.ts': /./,
};

interface SyntaxNode {
  readonly type?: string;
  readonly value?: unknown;
  readonly cooked?: string;
  readonly callee?: { readonly name?: string };
}

/** Returns the strings and the texts of JSX, except for those of assertions, which are for developers. */
function textsOf(node: SyntaxNode | null): readonly string[] {
  if (typeof node !== 'object' || node === null || node.callee?.name?.startsWith('assert')) return [];
  const text = node.cooked ?? node.value;
  if (typeof text !== 'string') return Object.values(node).flatMap(textsOf);
  // A single word in lower case is usually a key. As a noun that is counted, it is found separately.
  return node.type === 'JSXText' || /^[A-Z]| /.test(text) ? [text] : [];
}

const countedNouns = /\b(?:quantity|countText|plural)\([^'\n]*'\w+'/g;

describe('people read run and attempt, instead of launch and attempt', () => {
  it('in the texts of the source code', { timeout: 60_000 }, () => {
    const found = readSources('src', 'actors')
      .filter(({ text }) => internalWord.test(text))
      .flatMap(({ path, text }) =>
        [
          ...textsOf(parseAst(text, { lang: path.endsWith('x') ? 'tsx' : 'ts' })),
          ...(text.match(countedNouns) ?? []).map((call) => call.slice(call.indexOf("'"))),
        ]
          .filter((one) => internalWord.test(one) && !fixedTexts[path]?.test(one))
          .map((one) => `${path}: ${one}`),
      );
    expect(found).toEqual([]);
  });

  it('in the reasons why a run did not start', () => {
    const shown = reasonCodes
      .map((code) => because(code, '1', '2'))
      .flatMap((reason) => [
        shownReason({ reason: reasonText(reason), ...explainedJson(reason) }),
        refusalOf(jobName('a'), reason).message,
      ]);
    expect(shown.filter((text) => internalWord.test(text))).toEqual([]);
  });

  it.each([
    ['lost', 'its node failed', 'execution lost: its node failed', '', 'lost: its node failed'],
    ['time_limit', '1000', 'signal: killed', "shell: Job 'a' execution time exceeding", 'timed out after 1 s'],
    ['exit', '1', 'exit status 1', 'launch of the rocket failed', 'exit status 1: launch of the rocket failed'],
  ] as const)('for the ending %s, unless the job has written the word', (code, value, error, line, shown) => {
    const attempt = JSON.stringify({ error, last_line: line, ending: endingJson({ code, value }) });
    expect(reasonOf(JSON.parse(attempt))).toBe(shown);
  });
});
