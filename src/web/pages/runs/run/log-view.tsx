import { useEffect, useEffectEvent, useRef, useState } from 'react';
import type { RecentExecution } from '../../../../../dist/api-types.d.ts';
import { addressOf } from '../../../api/client.ts';
import { Problem } from '../../../components/dialog-parts.tsx';
import { LogLines } from '../../../components/log-lines.tsx';
import { NoOutput } from '../../../components/no-output.tsx';
import { useLogTimes } from '../../../components/use-log-times.ts';
import { type OutputPage, useOutput } from '../../../components/use-output.ts';
import { bytes } from '../../../format/bytes.ts';
import { locale } from '../../../format/formats.ts';
import { useKeys } from '../../../layout/keys.ts';
import { LogBar } from './log-bar.tsx';
import { Overview } from './overview.tsx';
import { useLogAddress } from './use-log-address.ts';
import { useMatches, type VisibleLines } from './use-matches.ts';
import { useWholeOutput } from './use-whole-output.ts';

/** Shows the output of a run. Users can search it, link to a line, and jump to errors. */
export function LogView({ run }: { readonly run: RecentExecution }) {
  const { id: execution, job_name: job } = run;
  const startedMs = Date.parse(run.started_at);
  const isRunning = run.state === 'running';
  const log = useLog(run);
  const { output, address, errors, matches } = log;
  const { page, loader, isFollowed } = output;
  const [isWrapped, setWrapped] = useState(true);
  const field = useRef<HTMLInputElement>(null);
  const times = useLogTimes(startedMs);
  const whole = useWholeOutput(job, execution, !isRunning && page !== null && page.written_bytes > page.stored_bytes);
  const storedQuery = times.timeOf === undefined ? {} : { times: true };
  const addressWith = (query: { readonly times?: boolean; readonly full?: boolean }): string =>
    addressOf('GET /v1/jobs/{job}/executions/{execution}/output', { path: { job, execution }, query });
  const download = addressWith(whole?.bytes === undefined ? storedQuery : { full: true });
  const goToStart = (): Promise<void> => loader.goTo(page?.first_line ?? 1);
  const toggleWrap = (): void => setWrapped(!isWrapped);
  useKeys({
    '/': () => field.current?.select(),
    e: () => errors.step('after'),
    w: toggleWrap,
    Home: goToStart,
    End: log.goToEnd,
  });
  return (
    <section className="output log-box" aria-label="Log">
      <LogBar
        field={field}
        search={address.typed}
        setSearch={address.setTyped}
        enter={log.enter}
        matches={matches}
        errors={errors}
        follow={
          isRunning
            ? { isOn: isFollowed, toggle: isFollowed ? () => loader.setFollowed(false) : () => void log.goToEnd() }
            : null
        }
        wrap={{ isOn: isWrapped, toggle: toggleWrap }}
        times={times}
        download={{ href: download, name: `${execution}.log` }}
      />
      <Problem error={matches.error ?? errors.error} />
      {page !== null && (
        <Dropped
          page={page}
          whole={whole}
          beginning={{ href: addressWith({ full: true }), name: `${execution}-beginning.log` }}
        />
      )}
      {page !== null && page.lines.length > 0 && (
        <div className="log-frame">
          <LogLines
            output={output}
            page={page}
            isRunning={isRunning}
            timeOf={times.timeOf}
            isWrapped={isWrapped}
            search={address.search}
            match={matches.current}
            chosen={address.chosen}
            choose={address.choose}
            seen={log.see}
          />
          <Overview page={page} visible={log.visible} errors={errors} matches={matches} />
        </div>
      )}
      <NoOutput job={job} output={output} isRunning={isRunning} startedMs={startedMs} />
    </section>
  );
}

/** Loads the output, and goes to lines, search matches and errors. */
function useLog({ id: execution, job_name: job, state }: RecentExecution) {
  const isRunning = state === 'running';
  const output = useOutput(job, execution, isRunning);
  const { page, loader, version } = output;
  const address = useLogAddress((line) => void loader.goTo(line));
  const [visible, setVisible] = useState<VisibleLines>([1, 1]);
  const latestVisible = useRef(visible);
  const see = (first: number, last: number): void => {
    latestVisible.current = [first, last];
    setVisible((before) => (before[0] === first && before[1] === last ? before : [first, last]));
  };
  const goTo = (line: number): Promise<void> => {
    latestVisible.current = [line, line];
    address.choose(line);
    return loader.goTo(line);
  };
  const goToEnd = (): Promise<void> => {
    address.choose(null);
    return loader.goToEnd();
  };
  const searching = { job, execution, version, visible: latestVisible, goTo };
  const matches = useMatches({ ...searching, text: address.search });
  const errors = useMatches(searching);
  const open = useEffectEvent(async (): Promise<void> => {
    if (address.chosen !== null) await loader.goTo(address.chosen);
    else if (isRunning) await loader.goToEnd();
    else {
      await loader.goTo(1);
      if (state !== 'succeeded') errors.step('after');
    }
  });
  useEffect(() => {
    void open();
  }, []);
  const enter = (isBack: boolean): void => {
    const { typed, typedLine } = address;
    if (!typed.startsWith(':') || address.search !== '') matches.step(isBack ? 'before' : 'after');
    else if (typedLine !== null && page !== null)
      void goTo(Math.max(page.first_line, Math.min(typedLine, page.last_line)));
  };
  return { output, address, visible, see, goToEnd, matches, errors, enter };
}

interface DroppedProps {
  readonly page: OutputPage;
  readonly whole: ReturnType<typeof useWholeOutput>;
  /** The link for an output of which the node only has the beginning. */
  readonly beginning: { readonly href: string; readonly name: string };
}

/** Explains which part of a long output is missing. */
function Dropped({ page, whole, beginning }: DroppedProps) {
  const { first_line: first, last_line: last, dropped_lines: dropped, written_bytes: written } = page;
  const { stored_bytes: stored } = page;
  if (written === stored) return null;
  const missing =
    dropped === null
      ? `The first ${bytes(written - stored)} weren't stored`
      : `${last.toLocaleString(locale)} lines. The first ${(first - 1).toLocaleString(locale)} weren't stored`;
  return (
    <p className="dropped">
      {missing}: the limit is {bytes(stored)}
      <span className="only-wide"> per run (--output-limit)</span>. The search only covers the stored part.
      {whole?.bytes !== undefined && ` The download contains all ${bytes(whole.bytes)}.`}
      {whole?.problem !== undefined && ` ${whole.problem}.`}
      {whole?.partial_bytes !== undefined && (
        <>
          {' '}
          <a href={beginning.href} download={beginning.name}>
            Download the beginning
          </a>
          .
        </>
      )}
      {page.longer_output !== undefined && ` ${page.longer_output}.`}
      {dropped === null && ' Line numbers count from the first stored line.'}
    </p>
  );
}
