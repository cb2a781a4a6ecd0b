import type { Job } from '../../../dist/api-types.d.ts';
import { choicesOf, type ParamRule, type ParamRules, paramSources } from '../format/run-params.ts';
import { Select } from './dialog-parts.tsx';

interface Props {
  readonly params: NonNullable<Job['params']>;
  readonly rules: ParamRules;
  readonly set: (rules: ParamRules) => void;
}

/**
 * Lets the user select the values of each parameter for a backfill. Either all runs get the same value, or the value
 * depends on the scheduled time of the run.
 */
export function ParamRulesFields({ params, rules, set }: Props) {
  return (
    <fieldset className="field param-rules">
      <legend>Parameters</legend>
      {params.map((param) => {
        const { name = '', choices = [], required = false } = param;
        const rule: ParamRule = rules[name] ?? { source: 'fixed', fixed: '' };
        const change = (part: Partial<ParamRule>): void => set({ ...rules, [name]: { ...rule, ...part } });
        return (
          <div key={name} className="param">
            <span className="code">{name}</span>
            <div className="inline">
              {choices.length > 0 ? (
                <Select
                  aria-label={`Value of ${name}`}
                  value={rule.fixed}
                  options={choicesOf(param)}
                  onChange={(fixed) => change({ fixed })}
                />
              ) : (
                <Select
                  aria-label={`Source of ${name}`}
                  value={rule.source}
                  onChange={(source) => change({ source: source as ParamRule['source'] })}
                  options={Object.entries(paramSources)}
                />
              )}
              {choices.length === 0 && rule.source === 'fixed' && (
                <input
                  className="input"
                  aria-label={`Value of ${name}`}
                  autoComplete="off"
                  spellCheck={false}
                  required={required}
                  value={rule.fixed}
                  onChange={({ target }) => change({ fixed: target.value })}
                />
              )}
            </div>
          </div>
        );
      })}
    </fieldset>
  );
}
