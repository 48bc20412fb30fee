/* Gathers what the daemon never uses, or only to start, so that CodeLock does not read it into memory. */
SECTIONS {
  .rodata.unlocked : {
    /* The range begins with the tables for unwinding, which only a backtrace reads. */
    HIDDEN(lbd_unlocked_start = ADDR(.eh_frame_hdr));
    *libFoundationEssentials.a:BuiltInUnicodeScalarSet*(.rodata)
    /* The names of Unicode's characters, and the words that they are made of. */
    *(.rodata.*_swift_stdlib_names* .rodata.*_swift_stdlib_words .rodata.*_swift_stdlib_word_indices)
  }
  .text.unlocked : {
    /* By the names of the functions: an object file also holds generic code that the daemon shares. */
    *(.text.$s12ClusterSetup* .text.$s12DoctorChecks* .text.$s3lbd*)
    /* What only comes along with the standard library's algorithms, and with Foundation's JSON. */
    *libswift_RegexParser.a:*(.text)
    *lib_FoundationCollections.a:*(.text)
    *(.text.$s12_RegexParser* .text.$s22_FoundationCollections*)
    *libFoundationEssentials.a:*Attribute*(.text)
    *libFoundationEssentials.a:*Calendar*(.text)
    *libFoundationEssentials.a:Date[CI]*(.text)
    *libFoundationEssentials.a:*Expression*(.text)
    *libFoundationEssentials.a:*File*(.text)
    *libFoundationEssentials.a:*Format*(.text)
    *libFoundationEssentials.a:IndexPath*(.text)
    *libFoundationEssentials.a:*Locale*(.text)
    *libFoundationEssentials.a:*Plist*(.text)
    *libFoundationEssentials.a:*Predicate*(.text)
    *libFoundationEssentials.a:ProcessInfo*(.text)
    *libFoundationEssentials.a:Recurrence*(.text)
    *libFoundationEssentials.a:String+Path*(.text)
    *libFoundationEssentials.a:*TimeZone*(.text)
    *libFoundationEssentials.a:URL*(.text)
    HIDDEN(lbd_unlocked_end = .);
  }
} INSERT BEFORE .text;
