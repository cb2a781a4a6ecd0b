import { describe, expect, it } from 'vitest';
import {
  placeholderRefusals,
  placeholderRemarks,
} from '../../../../../src/state/jobs/definition/placeholder-warnings.ts';
import { fillEnvironment, fillPlaceholders } from '../../../../../src/state/jobs/params.ts';
import type { AttemptStart } from '../../../../../src/state/machine/changes.ts';
import {
  placeholderLookupOf,
  resolvePlaceholders,
} from '../../../../../src/state/runs/placeholders/run-placeholders.ts';
import { findReferencedSecrets } from '../../../../../src/state/secrets/stored-secrets.ts';
import { StateHarness, submitted } from '../../../../support/state/state-harness.ts';

const written = (name: string): string => `\${${name}}`;
const cluster = { variable: () => undefined, defaults: () => ({}), fillDates: <Texts>(texts: Texts) => texts };

function startOf(executorConfig: Readonly<Record<string, string>>): AttemptStart {
  const state = new StateHarness();
  state.setJob('call', { executor: 'http', executorConfig });
  state.run('call');
  const [opened] = state.changesOf('attemptOpened');
  if (opened === undefined) throw new Error('no attempt has started');
  return opened.start;
}

describe('a job with placeholders: off', () => {
  const body = `${written('secret.key')} ${written('var.nope')} {{ var.x }}`;
  const executorConfig = { placeholders: 'off', url: 'http://app/', body };
  const job = submitted('call', { executor: 'http', executorConfig });

  it('sends its settings as they are, and gets no secret that they name', () => {
    expect(findReferencedSecrets(job)).toEqual([]);
    expect(resolvePlaceholders(startOf(executorConfig), cluster).problem).toBeNull();
    expect(fillPlaceholders(executorConfig, () => 'leaked', 'http').body).toBe(body);
    expect(fillEnvironment({ placeholders: 'off', env: `A=${written('var.a')}` }, () => 'leaked')).toEqual({});
    expect([...placeholderRefusals(job), ...placeholderRemarks(job, () => false)]).toEqual([]);
  });
});

it('the key of a planned run is escaped in a URL, and is never expanded itself', () => {
  const config = { placeholders: 'strict', url: `http://app/${written('run.key')}`, body: written('run.key') };
  const planKey = `a?${written('run.id')}`;
  const { start, problem } = resolvePlaceholders({ ...startOf(config), planKey }, cluster);
  expect(problem).toBeNull();
  expect(fillPlaceholders(config, placeholderLookupOf(start), 'http')).toMatchObject({
    url: `http://app/${encodeURIComponent(planKey)}`,
    body: planKey,
  });
});
