import { lazy, Suspense, useState } from 'react';
import { useLocation } from 'wouter';
import { ActionButton } from '../../../components/action-button.tsx';
import { Crumbs } from '../../../components/crumbs.tsx';
import { Problem } from '../../../components/dialog-parts.tsx';
import { Icon } from '../../../components/icon.tsx';
import { Notice } from '../../../components/notice.tsx';
import { Segments } from '../../../components/segments.tsx';
import { useAttempt } from '../../../components/use-attempt.ts';
import { useTitle } from '../../../components/use-title.ts';
import { countText } from '../../../format/formats.ts';
import { jobPath } from '../../../format/job-state.ts';
import { LeaveGuard } from '../../../layout/leave-guard.tsx';
import { Conflict } from './conflict.tsx';
import { changes, type Draft, textAt } from './draft.ts';
import { reveal } from './folded.tsx';
import { FormView } from './form-view.tsx';
import type { Mistake } from './gaps.ts';
import { OfferedDraft, useStoredDraft } from './offered-drafts.tsx';
import { Changes, NextLine, NextRuns } from './preview.tsx';
import { ConfirmMoreRuns, Effects } from './rehearsal.tsx';
import { type JobForm, useForm } from './use-form.ts';
import { mergeWithStored, useSave } from './use-save.ts';
import { useSubmit } from './use-submit.ts';

const YamlView = lazy(() => import('./yaml-view.tsx'));

interface Props {
  /** The stored job, or null if it is new. */
  readonly before: Draft | null;
  /** The version of the stored job. */
  readonly version?: string;
  readonly start: Draft;
  /** The job from which a new one has copied settings, and whose hidden secrets it gets. */
  readonly original?: string;
  /** Whether `apply` has last saved the job. */
  readonly isApplied?: boolean;
}

/** The form to edit a job. Next to it, the user can see what will happen after saving. */
export function Editor({ before, version, start, original, isApplied = false }: Props) {
  const isNew = before === null;
  const query = original === undefined ? {} : { secrets_from: original };
  const name = textAt(start, 'name');
  useTitle(isNew ? 'New job' : `Edit ${name}`);
  const [, navigate] = useLocation();
  const { draft, replace, aside, restore, form, mistakes, offers, check, showAll } = useForm(start, isNew, query);
  const [view, setView] = useState<'form' | 'yaml'>('form');
  /** The text that the user has typed into the YAML view, if it is invalid. Otherwise null. */
  const [json, setJson] = useState<string | null>(null);
  const isBroken = json !== null;
  // While the text is invalid, the errors of the server are about an earlier text.
  const current = isBroken ? [] : mistakes;
  const refused = view === 'yaml' ? current.filter(({ keyMessage }) => keyMessage !== undefined) : [];
  const [base, setBase] = useState(before);
  const list = changes(base ?? {}, draft);
  const typed = changes(base ?? start, draft).length + (isBroken ? 1 : 0);
  const stored = useStoredDraft({ base, draft, aside, json, isChanged: typed > 0 });
  const { save, setRunning, isSaving, problem, theirs, adoptTheirs } = useSave(base, version, query, stored.remove);
  const back = isNew ? '/jobs' : jobPath(name);

  const { submit: checkAndSave, questioned, close } = useSubmit({ draft, isNew, isBroken, check, showAll, save });
  const submit = (isRunning = false): void => {
    setRunning(isRunning);
    checkAndSave();
  };
  const restoring = useAttempt();

  return (
    <form
      className="job-form"
      noValidate
      onSubmit={(event) => {
        event.preventDefault();
        submit();
      }}
      onKeyDown={(event) => {
        if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) submit();
      }}
    >
      <Crumbs
        above={
          isNew
            ? [['Jobs', '/jobs']]
            : [
                ['Jobs', '/jobs'],
                [name, back],
              ]
        }
        here={isNew ? 'New job' : 'Edit'}
      />
      <div className="head">
        <h1>{isNew ? 'New job' : 'Edit job'}</h1>
        <span className="push" />
        <Segments label="View" options={views} value={view} onSelect={setView} disabled={isBroken} />
      </div>
      {isApplied && (
        <Notice title="The next apply overwrites this.">
          The job was last saved from a file, with <code>carillon apply</code>. To keep a change, also make it in that
          file.
        </Notice>
      )}
      <OfferedDraft
        from={stored}
        restore={(one) =>
          restoring.attempt(async () => {
            // Someone else may have changed the job since this input was typed.
            const input = one.base === null ? one.draft : (await mergeWithStored(name, one.base, one.draft)).merged;
            restore(input, new Map(one.aside));
            setJson(one.json);
            if (one.json !== null) setView('yaml');
          })
        }
      />
      <Problem error={restoring.error} />
      {typed > 0 && (
        <LeaveGuard onDiscard={stored.remove}>
          {typed === 1 ? '1 unsaved change will be lost.' : `${typed} unsaved changes will be lost.`}
        </LeaveGuard>
      )}
      {theirs !== null && (
        <Conflict
          theirs={theirs}
          onSave={() => save(theirs.merged)}
          onClose={() => {
            replace(theirs.merged);
            setBase(theirs.stored);
            adoptTheirs();
          }}
        />
      )}
      <div className="columns">
        {view === 'yaml' ? (
          <Suspense fallback={<div />}>
            <YamlView
              base={base}
              draft={draft}
              warnings={form.warnings}
              refused={refused}
              replace={replace}
              broken={json}
              setBroken={setJson}
            />
          </Suspense>
        ) : (
          <FormView form={form} isNew={isNew} changed={list} />
        )}
        <div className="stack beside">
          <NextRuns draft={draft} />
          {!isNew && list.length > 0 && <Effects draft={draft} />}
          {!isNew && list.length > 0 && <Changes list={list} />}
        </div>
      </div>
      {questioned !== null && <ConfirmMoreRuns rehearsal={questioned} onConfirm={() => save(draft)} onClose={close} />}
      <NextLine draft={draft} />
      <div className="save-bar">
        <Verdict
          form={form}
          mistakes={current}
          refused={refused}
          isBroken={isBroken}
          isChecked={offers !== undefined}
          problem={problem}
        />
        <span className="push" />
        <button className="button plain" type="button" onClick={() => navigate(back)}>
          Cancel
        </button>
        <ActionButton of={offers} action="run" className="button" disabled={isSaving} onClick={() => submit(true)}>
          Save and run
        </ActionButton>
        <ActionButton
          route="POST /v1/jobs"
          className="button main"
          type="submit"
          title="Save (Ctrl Enter)"
          disabled={isSaving || (!isNew && list.length === 0)}
        >
          {isNew ? 'Create job' : 'Save'}
          {!isNew && <span className="only-reader"> changes</span>}
        </ActionButton>
      </div>
    </form>
  );
}

const views = [
  ['form', 'Form'],
  ['yaml', 'YAML'],
] as const;

interface VerdictProps {
  readonly form: JobForm;
  readonly mistakes: readonly Mistake[];
  /** Those of `mistakes` that the YAML view shows. */
  readonly refused: readonly Mistake[];
  readonly isBroken: boolean;
  /** Whether the server has checked the input. */
  readonly isChecked: boolean;
  /** The reason why saving has failed, or null. */
  readonly problem: string | null;
}

/** Shows errors that don't belong to a single field or, if there are none, the number of errors or warnings. */
function Verdict({ form, mistakes, refused, isBroken, isChecked, problem }: VerdictProps) {
  const general = problem === null ? form.errorAt('') : `Not saved: ${problem}`;
  const shown = mistakes
    .map((one) => (refused.includes(one) ? one.keyMessage : null) ?? form.errorAt(one.path ?? ''))
    .filter((message) => message !== null);
  const count = shown.length + (isBroken ? 1 : 0);
  if (count === 0 && general === null && form.warnings.length > 0) {
    return (
      <button
        className="row-button state late"
        type="button"
        onClick={() => reveal(document.querySelector<HTMLElement>('.job-form .warning'))}
      >
        <Icon name="warning" />
        {countText(form.warnings.length, 'warning')}
      </button>
    );
  }
  if (count === 0 && general === null)
    return <span className="quiet">{mistakes.length > 0 ? 'Incomplete' : isChecked && 'Valid'}</span>;
  // If there is a single error, its message is repeated here, because it may be truncated next to a narrow field.
  const detail = count === 1 && shown[0] !== undefined ? `: ${shown[0]}` : '';
  return (
    <span className="state failed one-line" role={general === null ? undefined : 'alert'} title={general ?? undefined}>
      <Icon name="failed" />
      <span className="one-line">{general ?? `${countText(count, 'error')}${detail}`}</span>
    </span>
  );
}
