/** The flags that set the host and the port of an address. */
interface AddressFlags {
  readonly host: string;
  readonly port: string;
}

/** Says why listening has failed, and what to do. `error` is the code of the system's error, or a text that contains it. */
export function listenAdvice(error: string, { host, port }: AddressFlags): string {
  if (error.includes('EADDRNOTAVAIL'))
    return `this host doesn't have this IP address. If its address has changed, set the new one with ${host}`;
  if (error.includes('EACCES')) return `this user may not use this port: set another one with ${port}`;
  if (error.includes('EADDRINUSE')) return `stop the program that uses this port, or set another one with ${port}`;
  return `check that this host has the address in ${host}, and that no other program uses the port`;
}
