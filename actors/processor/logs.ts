import { spawn, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { StringMap } from '../../src/common/string-map.ts';
import { FileWork } from '../../src/platform/file-work.ts';
import { system } from '../../src/platform/system.ts';
import { systemTimers } from '../../src/platform/timers.ts';
import type { Logger } from '../../src/runtime/types.ts';
import { outputLimits } from '../../src/state/outputs/limits.ts';
import { encodeText, outputFile } from '../../src/state/outputs/outputs.ts';
import type { ProcessedAttempt } from './protocol.ts';
import { isForwarded, type Processor } from './types.ts';

export type WriteBlock = (block: Uint8Array) => void;

interface LogProcessorOptions {
  readonly log: Logger;
  /** Prints the output of successful attempts. */
  readonly stdout: WriteBlock;
  /** Prints the output of failed attempts. */
  readonly stderr: WriteBlock;
}

/** Returns the output. If its beginning is missing, the first line says so. */
const withGap = ({ output, droppedBytes = 0 }: ProcessedAttempt): Uint8Array =>
  droppedBytes === 0
    ? output
    : Buffer.concat([encodeText(`[carillon: the first ${droppedBytes} bytes of the output are missing]\n`), output]);

/** The processor `log` prints the output to stdout or stderr of the node, in the same format as Dkron. */
export function createLogProcessor({ log, stdout, stderr }: LogProcessorOptions): Processor {
  return {
    process: (attempt, config, done) => {
      const { job, id, success } = attempt;
      const write = success ? stdout : stderr;
      // The output is written in one piece, so that the outputs of different attempts don't mix.
      write(
        Buffer.concat([
          encodeText(`----- BEGIN OUTPUT job=${job} execution=${id} -----\n`),
          withGap(attempt),
          encodeText('\n----- END OUTPUT -----\n'),
        ]),
      );
      done(isForwarded(config, attempt, 'log', log) ? attempt.output : encodeText('Output in dkron log'));
    },
  };
}

/**
 * The processor `files` writes `<log_dir>/<attempt ID>.log` and stores the path of the file as the output. If the
 * file can't be written, the output itself is stored. (Dkron stores the path even then, and the output is lost.)
 */
export function createFilesProcessor(log: Logger): Processor {
  const files = new FileWork(systemTimers);
  const write = async (attempt: ProcessedAttempt, config: StringMap): Promise<Uint8Array> => {
    const path = outputFile(config, attempt.id);
    const folder = dirname(path);
    try {
      await files.run(folder, async () => {
        await mkdir(folder, { recursive: true });
        await writeFile(path, withGap(attempt), { mode: 0o640 });
      });
    } catch (error) {
      log.error("the output can't be written to its file, so it is stored instead", {
        job: attempt.job,
        path,
        reason: error instanceof Error ? error.message : String(error),
      });
      return attempt.output;
    }
    return isForwarded(config, attempt, 'files', log) ? attempt.output : encodeText(path);
  };
  return {
    process: (attempt, config, done) => {
      void write(attempt, config).then(done);
    },
  };
}

interface SyslogProcessorOptions {
  readonly log: Logger;
  /**
   * The program that writes to the system log. It reads one message per line. It is needed because Node.js can't send
   * messages to the datagram socket of the system log.
   */
  readonly program?: string;
  /** The socket of the system log, or null if it is unknown. Default: `/dev/log` on Linux, otherwise null. */
  readonly socket?: string | null;
}

/** The same severity, facility and tag as in Dkron, so that existing log rules still work. */
const programArguments = ['-p', 'cron.info', '-t', '[dkron]'];
/** Options that only `logger` from util-linux supports. */
const optionalArguments = [
  // Without this option, `logger` doesn't report that the system log rejected a message.
  '--socket-errors=on',
  // Longer lines are split into several messages. Rsyslog accepts 8,192 bytes including the header.
  '--size=8000',
];
const knownArguments = new Map<string, readonly string[]>();

function argumentsOf(program: string): readonly string[] {
  let known = knownArguments.get(program);
  if (known === undefined) {
    const { stdout } = spawnSync(program, ['--help'], { encoding: 'utf8', timeout: outputLimits.processorMs / 4 });
    known = optionalArguments.filter((flag) => (stdout ?? '').includes(flag.replace(/=.*/, '')));
    knownArguments.set(program, known);
  }
  return [...known, ...programArguments];
}

/**
 * The processor `syslog` sends the output to the system log with the program `logger`, which every Unix system has. If
 * there is no system log, the output stays unchanged, as in Dkron.
 */
export function createSyslogProcessor(options: SyslogProcessorOptions): Processor {
  const { log, program = 'logger', socket = system.logSocket } = options;
  return {
    process: (attempt, config, done) => {
      sendToLogger({ program, socket }, withGap(attempt), (failure) => {
        if (failure === null) {
          const kept = isForwarded(config, attempt, 'syslog', log);
          done(kept ? attempt.output : encodeText('Output in syslog'));
          return;
        }
        log.error("the output can't be sent to the system log, so it is stored instead", {
          job: attempt.job,
          reason: failure,
        });
        done(attempt.output);
      });
    },
  };
}

/** `done` is called once, with null or with the reason for the failure. */
function sendToLogger(
  { program, socket }: Required<Pick<SyslogProcessorOptions, 'program' | 'socket'>>,
  output: Uint8Array,
  done: (failure: string | null) => void,
): void {
  // Without the socket, `logger` from util-linux drops all messages and still reports success.
  if (socket !== null && !existsSync(socket)) {
    setImmediate(() => done(`${socket} does not exist`));
    return;
  }
  let settled = false;
  const settle = (failure: string | null): void => {
    if (settled) return;
    settled = true;
    done(failure);
  };
  const child = spawn(program, argumentsOf(program), {
    stdio: ['pipe', 'ignore', 'ignore'],
    timeout: outputLimits.processorMs / 2,
    killSignal: 'SIGKILL',
  });
  child.on('error', (error) => settle(error.message));
  child.on('close', (code, signal) => {
    if (code === 0) settle(null);
    else settle(signal === null ? `${program} exited with code ${code}` : `${program} was killed by ${signal}`);
  });
  // Writing fails if the program ends before it has read all its input. The exit code then shows whether the program
  // has failed.
  child.stdin.on('error', () => undefined);
  child.stdin.end(output);
}
