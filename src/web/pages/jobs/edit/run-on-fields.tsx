import { useMembers, usePlacement } from '../../../api/targets.ts';
import { Matches } from '../../../components/matches.tsx';
import { Segments } from '../../../components/segments.tsx';
import { pairTexts } from '../../../format/formats.ts';
import { tagsOf } from '../../../format/member.ts';
import { countWords, type RunOn, readRunOn, type Tags, writeRunOn } from '../../../format/run-on.ts';
import { type Draft, isMap, readPairs, valueAt } from './draft.ts';
import type { FormState } from './form-state.ts';
import { Chips, FieldError, Line } from './parts.tsx';
import { FieldWarnings } from './warnings.tsx';

const every = 'every';

function tagsIn(draft: Draft): Tags {
  const tags = valueAt(draft, 'tags');
  return isMap(tags) ? Object.fromEntries(Object.entries(tags).map(([key, value]) => [key, String(value)])) : {};
}

/**
 * Fields for the nodes on which the job runs. If the job has no tags, they show where it runs because of the cluster's
 * settings.
 */
export function RunOnFields({ form }: { readonly form: FormState }) {
  const placement = usePlacement();
  const members = useMembers() ?? [];
  if (placement === null) return null;
  const runOn = readRunOn(tagsIn(form.draft), placement);
  const set = (next: RunOn): void => form.set('tags', writeRunOn(next, placement));
  const counts = [...new Set([1, null, runOn.count])];
  /** Adds the tags that the user has typed. They may contain the number of nodes, as in `role=web:2`. */
  const add = (text: string): void => {
    const added = readRunOn(readPairs(text), placement);
    const hasCount = /:/.test(text) && added.count !== null;
    set({ count: hasCount ? added.count : runOn.count, tags: { ...runOn.tags, ...added.tags } });
  };
  return (
    <Line label="Where?">
      <Segments
        label="Run on"
        options={counts.map((count) => [count ?? every, countWords(count)] as const)}
        value={runOn.count ?? every}
        onSelect={(value) => set({ ...runOn, count: value === every ? null : Number(value) })}
      />
      <div className="inline">
        <span className="quiet">with tags</span>
        <Chips
          path="tags"
          items={pairTexts(runOn.tags)}
          onRemove={(item) => {
            const tags = Object.entries(runOn.tags).filter((pair) => pair.join('=') !== item);
            set({ ...runOn, tags: Object.fromEntries(tags) });
          }}
          label="Add tag"
          placeholder="key=value"
          suggestions={[...new Set(members.flatMap(tagsOf))].sort()}
          onAdd={add}
        />
        <div className="push">
          <Matches tags={runOn.tags} members={members} placement={placement} />
        </div>
      </div>
      <FieldError>{form.errorAt('tags')}</FieldError>
      <FieldWarnings form={form} path="tags" />
    </Line>
  );
}
