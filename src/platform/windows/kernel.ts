import { type Declarations, koffiPackage, loadFunctions } from '../koffi.ts';

/** A handle of a kernel object. 0 means that a call has failed. */
export type Handle = number;

/** The functions of kernel32.dll that Node.js doesn't provide. Those of the type BOOL return 0 if they fail. */
export interface Kernel {
  CreateJobObjectW(attributes: null, name: string): Handle;
  OpenJobObjectW(access: number, inherits: 0, name: string): Handle;
  AssignProcessToJobObject(job: Handle, process: Handle): number;
  SetInformationJobObject(job: Handle, kind: number, data: Buffer, bytes: number): number;
  QueryInformationJobObject(job: Handle, kind: number, data: Buffer, bytes: number, written: null): number;
  TerminateJobObject(job: Handle, exitCode: number): number;
  OpenProcess(access: number, inherits: 0, pid: number): Handle;
  GetProcessTimes(process: Handle, created: Buffer, exited: Buffer, kernel: Buffer, user: Buffer): number;
  CreateToolhelp32Snapshot(contents: number, pid: 0): Handle;
  Process32FirstW(snapshot: Handle, entry: Buffer): number;
  Process32NextW(snapshot: Handle, entry: Buffer): number;
  CloseHandle(handle: Handle): number;
  MultiByteToWideChar(page: number, flags: 0, from: Uint8Array, bytes: number, to: Buffer, units: number): number;
}

const declarations: Declarations<Kernel> = {
  CreateJobObjectW: ['intptr_t', 'void *, str16'],
  OpenJobObjectW: ['intptr_t', 'uint32_t, int, str16'],
  AssignProcessToJobObject: ['int', 'intptr_t, intptr_t'],
  SetInformationJobObject: ['int', 'intptr_t, int, void *, uint32_t'],
  QueryInformationJobObject: ['int', 'intptr_t, int, void *, uint32_t, void *'],
  TerminateJobObject: ['int', 'intptr_t, uint32_t'],
  OpenProcess: ['intptr_t', 'uint32_t, int, uint32_t'],
  GetProcessTimes: ['int', 'intptr_t, void *, void *, void *, void *'],
  CreateToolhelp32Snapshot: ['intptr_t', 'uint32_t, uint32_t'],
  Process32FirstW: ['int', 'intptr_t, void *'],
  Process32NextW: ['int', 'intptr_t, void *'],
  CloseHandle: ['int', 'intptr_t'],
  MultiByteToWideChar: ['int', 'uint32_t, uint32_t, void *, int, void *, int'],
};

let loaded: Kernel | null = null;

export function kernel(): Kernel {
  loaded ??= load();
  return loaded;
}

function load(): Kernel {
  try {
    return loadFunctions('kernel32.dll', declarations);
  } catch (cause) {
    const advice = 'Use a 64-bit Node.js, and install Carillon with its optional dependencies';
    throw new Error(`the package ${koffiPackage}, which jobs on Windows need, can't be loaded. ${advice}`, { cause });
  }
}
