// The gear table of FastCDC. Entry b is the first 8 bytes, big-endian, of the MD5 of 64 bytes of
// value b. The masks use only the lower 48 bits, so these are the last 6 bytes of each entry.
const TABLE =
  'PH0gfjfcaLqREjCGiA+ILnKYjk4Z/cynOF370WMrJwAeJavmC948mtmRJWdum3ZJmyngjrSZy9IeV31YuqraKs9r' +
  'LVrHPCIm8k1u0xK34DaFHXx+/l4AE9gbYwRFLOwURjJkjiSPzz3Nkrm0EuY8GHhW+dOCHAC2czh1D2+KPcbBywtv' +
  'RbaXQ6fxD+5ASAfrPP4HuDpdJ4mK25oP9ekbqmK+uGaBX32YZ8QeqdzT+mVEK/IsDaTFVjHZ6cvGVFyZEH7GTpKl' +
  'IfxlaWokbAZIIvC36EHzUl4BvJyFl0/1NS+s6ePp0dzrNemOg7rcEWgPjBfpzxLxPF4upWRxXP0k45KpxOUEy4kV' +
  'sV/J/nRRH9GUXyGV4IU0Q+/Y/Jhj4eLStgCNVkLPSGMlesgExCp4mifT35znevVlnNU9h/674tP5Pbcvj/uqH/nW' +
  'fz8lr3loVIbZDQpKC5Zjv72u2NgW6wQUpPFrNaEWLYWqr/7WHLrpDP1IB76ylPCLTqb/05myz0skNfMCqXVlvC0n' +
  'hDf/ypnecEtxFcBAu838Zg5BTmfckhKN+JFwY+2XadQJ4Bbj7YpdikOXHc9B1AP36wOOUmA/usxY4tZRRY5L4XCv' +
  '7EFN9qlALxRREjMUFNFzupLMGOJe1XdgDenfyoUl4edsIGJLGJYX4tZmLAarWoPLFTI2D2EyFQPbtAEjwofqCJqz' +
  'v/Wla9a2IDbKttmNeFsb561PLvYYn9FjUohwOYj2nB0saRiEWDaA2Zv+YkwHWT7GqNhdfFgFQtSAtXFJm8tagoaI' +
  'cI7XmxjwyGL70vLwMWcfDNgsPosW2MBjEJy9lRu6BFv7OFytwaCvH30wTYnfA7/fx3G4GI/5Qp2wHDm73Qf+CGof' +
  'wZsfaz/5l7G/T/5VWOSTxU/Hwkx2RVLLcG+KhSDLnTIpNb1S0PXcT++vxINVlpu2HDmFwLVqF+FWDyvaT4HYkrLV' +
  'hk9OKNLXSfnZ1sJjfpm1K6ZetojahKdSJSO5GyC2/x/0Y0gGIVVUWDOaR/iJM2NGI+UIm0DYfH68bZWScnfpSXC6' +
  '9AaxyLtQipXxeRBwr5/JAoYFq3/JMOdIJfvKKrWhpLI0pNV1HVUEfnRzcohsYVkeArd8RE4GNKTT6X3X2BTYG8V7' +
  'QkJbm9ppL/nlMtm7BmuLIXnl4QwvjXHYSD6y0j/AX869yY2Gu76ZsmyixiKEwL/D/MTwqjYrvvqHjUWNrC+WB8UZ' +
  '+zffjL+pfkPKxXTlSj9o9M1TPQdvHOUizYBIhozIcp6yRkNizVezzB7Y5SQlVBV3aIrVrhrAJWYmm/hFGkdTrKdL' +
  'r+//Ln48Ygk7b8zb9QvSjAmyLbla6KqTDWI8PRqMXTk1M4xb9hNsrTxxogcB+NimWtLn6TxnrFEnrKop9jwgdYlf' +
  'n34BSoBc6fT5yMAyBJgn65HzWfSCwW+94MV0WqqMj7KY2WW5+SxsgDsVpelODw54tukMCjAyn6pDbHh0/o9qikDJ' +
  'K4YmP9L6+zn5hOWDjfctdhnTmo3o1d0ec1TWZoTigqTmaKjlCnZosETmeFOL0CwRQxB4xfSCIbt/alGtzL007/jd' +
  'oH01bhfNeCBDyVYnUUE+QdSaC2BlJRPTsx6KG0myPf0by0wbgzGx9bcPOfIjONkvPUoGTfQg2uJfC86+fBWuhV78' +
  's7kS6xCcLslrr+6lBbXgrQ6H1wUnxLuOVxlkIcxE0obMNu45oj2BiyqB3BPRYavcRN5fjV61fhdKbImilkkmaiEe' +
  'pDIrtp6Qlgn4tfw8rFW+3NrJtithFm3qZrk5eX6cMvnA5q6aP2qah42wYeQcwQjCSuU1kU1ROwsR02RpTR37qXQa' +
  '8tx0NtwGgBZgTConNuluk/PViBGXg40ZgwkKqtQMYVkWaLNdI2SX9zCngONzed1N6ilxgnBC64WPMmJf+57fr73/' +
  'DYaEkLKkZrMmhgn2NaD+Rhc+fek+gk8RixFepMyoknRVj667biLgigOzX9ujaY3QZZMoUDpcsx5v1deAQiHTYUQT' +
  '0Nhr8aIsMNPxbF3bKypFFQTh';

/** Bits 32 to 47 and 0 to 31 of each entry. */
export interface Gear {
  high: Int32Array;
  low: Int32Array;
}

let gear: Gear | undefined;

export function gearTable(): Gear {
  if (gear) return gear;
  const view = new DataView(Uint8Array.from(atob(TABLE), (it) => it.charCodeAt(0)).buffer);
  return (gear = {
    high: Int32Array.from({ length: 256 }, (_, byte) => view.getUint16(6 * byte)),
    low: Int32Array.from({ length: 256 }, (_, byte) => view.getInt32(6 * byte + 2)),
  });
}
